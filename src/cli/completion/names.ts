/**
 * Lists the names that completion can only know at run time, one per line: `kv __names contexts`, `kv __names nodes`.
 * The completion files call it when Tab is pressed, so it is quick and ignores all errors.
 */
import {formatAddress} from '../../base/address.ts'
import {nodeAddresses} from '../../tools/text/addresses.ts'
import {addressOf} from '../../tools/cluster/cluster-state.ts'
import {linkTo, type AccessFlags} from '../connection/connect.ts'
import {accessFlagsOf, chosenContext, readContexts} from '../connection/contexts.ts'
import {DEFAULT_PORT} from '../../constants.ts'

const ANSWER_MS_MAX = 500

/** `typed`: the line so far, whose flags may select the cluster. Never rejects. */
export async function namesOf(kind: string, typed: readonly string[]): Promise<readonly string[]> {
  try {
    const {byName} = readContexts()
    if (kind === 'contexts') return [...byName.keys()]
    const listed = [...byName.values()].flatMap(({node}) => nodeAddresses(node).map(formatAddress))
    return [...new Set([...(await members(typed).catch(() => [])), ...listed])]
  } catch {
    return []
  }
}

async function members(typed: readonly string[]): Promise<string[]> {
  const {env} = process
  const context = valueOf(typed, ['--context']) ?? env['KV_CONTEXT']
  const named = valueOf(typed, ['--node', '-n', '--to']) ?? (valueOf(typed, ['--context']) ? undefined : env['KV_NODE'])
  const chosen = named ? undefined : chosenContext(context)
  const known = chosen ? accessFlagsOf(chosen) : {}
  const given = (flag: Exclude<keyof AccessFlags, 'tls'>): string | undefined =>
    valueOf(typed, [`--${flag}`]) ?? (env[`KV_${flag.toUpperCase().replace('-', '_')}`] || known[flag])
  const access = {
    ...{user: given('user'), 'password-file': given('password-file'), ca: given('ca')},
    ...{cert: given('cert'), 'cert-key': given('cert-key')},
    tls: known.tls ?? (typed.includes('--tls') || !!env['KV_TLS'] || /(redis|valkey)s:/i.test(named ?? '')),
  }
  const node = named || (chosen?.node ?? `127.0.0.1:${DEFAULT_PORT}`)
  using link = linkTo({node, ...access}, ANSWER_MS_MAX)
  return (await link.state()).members.map(addressOf)
}

function valueOf(typed: readonly string[], flags: readonly string[]): string | undefined {
  const at = typed.findIndex((word) => flags.includes(word))
  // Ignore a flag whose value is still being typed.
  return at < 0 || at + 1 >= typed.length ? undefined : typed[at + 1]
}
