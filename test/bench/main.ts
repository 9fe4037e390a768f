/**
 * `npm run bench -- [PART] [flags]`; `--list` shows the parts and the flags. Exits 2 on a usage error, and 1 if a part
 * fails.
 */
import freshBuild from '../support/runner/fresh-build.ts'
import {FLAGS, parseCommandLine, UsageError} from './options.ts'
import {PARTS, selectParts} from './parts.ts'
import {kvProgram, requirePeer} from './programs.ts'
import {machineLine} from './report.ts'

function printList(): void {
  console.log('Usage: npm run bench -- [PART] [flags]\n\nParts (the first word alone runs the whole group):')
  for (const [name, {about}] of Object.entries(PARTS)) console.log(`  ${name.padEnd(22)}${about}`)
  console.log('\nFlags (each part takes some of them):')
  for (const [name, [value, about]] of Object.entries(FLAGS))
    console.log(`  ${`--${name} ${value}`.padEnd(22)}${about}`)
  console.log('\nThe peers are the newest on the PATH, or the programs in VALKEY_SERVER and REDIS_SERVER.')
}

async function main(): Promise<void> {
  const {words, flags, isListWanted, options} = parseCommandLine(process.argv.slice(2))
  if (isListWanted) return printList()
  const names = selectParts(words)
  const parts = names.map((name) => PARTS[name]!)
  const taken = new Set(parts.flatMap((part) => part.flags))
  const refused = flags.find((flag) => !taken.has(flag))
  if (refused !== undefined) {
    const others = [...taken].map((flag) => `--${flag}`).join(', ') || 'no flags'
    throw new UsageError(`--${refused} does not apply to ${names.join(', ')}, which takes ${others}.`)
  }
  const peers = [...new Set(parts.flatMap(({peer}) => peer ?? []))].map(requirePeer)
  if (options.kv === undefined) freshBuild()
  // A part that lets the caller choose its servers names them itself.
  if (!taken.has('peers')) console.log(machineLine([kvProgram(), ...peers]))
  for (const {load} of parts) await (await load())(options)
}

// Without a listener, a signal would end the process before the exit hooks that stop its servers.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(1))
try {
  await main()
} catch (error) {
  if (!(error instanceof UsageError)) throw error
  console.error(error.message)
  process.exit(2)
}
