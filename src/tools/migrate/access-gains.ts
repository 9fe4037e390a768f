/**
 * Finds what a login may do in kv and may not do on the old server. A migration does not begin or end with such a gain
 * unless the operator agrees.
 */
import {DEFAULT_USER} from '../../base/user-names.ts'
import {isList, replyEntries, replyText} from '../../client/protocol/reply.ts'
import {mayDisable} from '../../protocol/settings.ts'
import {commandsOf, isWithin, mayRun, rulesOf, type Rules} from '../../redis-files/permissions.ts'
import {askMembers} from '../cluster/witnesses.ts'
import {printable, type Source} from './source.ts'
import {ownUsers, usersOf} from './users.ts'
import type {Address} from '../../base/address.ts'
import type {StoredUser} from '../../record/catalog.ts'
import type {Target} from './target.ts'

/** Commands that manage a server. Until the cutover, CONFIG and SHUTDOWN act only on kv, which has just a copy. */
const OF_NODES = /^(p?sync|replconf|shutdown|config(\|.*)?)$/

export interface Gain {
  /** The gain matters only after the cutover. */
  readonly isLater?: boolean
  readonly text: string
  /** How the operator can remove the gain. */
  readonly hint: string
}

interface Sides {
  readonly target: Target
  readonly source: Source
  readonly master: Address
}

interface SidesWithUsers extends Sides {
  readonly own: readonly StoredUser[]
  /** Null: the old server does not list them. */
  readonly old: readonly StoredUser[] | null
}

/** `removed`: the result of `removedCommands`. `willDisable`: ignore the commands that kv can disable. */
export async function findGains(sides: Sides, removed: readonly string[], willDisable: boolean): Promise<Gain[]> {
  const both = {...sides, own: await ownUsers(sides.target), old: await usersOf(sides.source, sides.master)}
  return [...(await loginGains(both)), ...(await commandGains(both, removed, willDisable))]
}

/** True if credentials of the old server's user also log in as kv's user. */
function sharesLogin(own: Rules, old: Rules): boolean {
  return own.isOn && (own.passwords === null || [...own.passwords].some((hash) => old.passwords?.has(hash)))
}

function gainOf(name: string, own: Rules, old: Rules): Gain | null {
  if (!sharesLogin(own, old)) return null
  const user = printable(name)
  if (own.passwords === null && !(old.isOn && old.passwords === null)) {
    const hint =
      name === DEFAULT_USER ? 'Start the nodes with --password-file.' : `Set a password with \`kv user set ${user}\`.`
    return {text: `kv's user ${user} needs no password, and the old server does not let that login in.`, hint}
  }
  if (old.isOn && isWithin(own, old)) return null
  const there = old.isOn ? 'may do less' : 'is off'
  return {
    isLater: old.isOn && isWithin(own, old, OF_NODES),
    text: `The user ${user} ${there} on the old server, and its login would get kv's permissions.`,
    hint: `Give kv's ${user} another password. Or make a user for yourself with \`kv user set\`, and give ${user} the old rules.`,
  }
}

/** The gains of users that exist on both sides. Other users are copied with their own rules. */
async function loginGains({target, source, master, own, old}: SidesWithUsers): Promise<Gain[]> {
  const {password} = source.spec.login
  const unlisted = {
    name: DEFAULT_USER,
    rules: ['on', password === undefined ? 'nopass' : `>${password}`, '~*', '+@all'],
  }
  const gains = (old ?? [unlisted]).flatMap((user) => {
    const same = own.find(({name}) => name === user.name)
    return (same && gainOf(user.name, rulesOf(same), rulesOf(user))) ?? []
  })
  const {isOn, passwords} = rulesOf(own.find(({name}) => name === DEFAULT_USER)!)
  return gains.length === 0 && isOn && passwords === null ? networkGains(target, source, master) : gains
}

/** Neither side asks for a password, but the old server may keep clients out in other ways. */
async function networkGains(target: Target, source: Source, master: Address): Promise<Gain[]> {
  const names = ['protected-mode', 'port', 'tls-auth-clients']
  const [protectedMode, port, certificates] = await Promise.all(names.map((name) => source.setting(master, name)))
  const hint = 'Start the nodes with --password-file.'
  if (port === '0' && certificates === 'yes' && (await ownSetting(target, 'tls-auth-clients')) !== 'yes')
    return [{text: "The old server requires a client's certificate, and kv lets everybody in.", hint}]
  const witnesses = protectedMode === 'yes' ? await askMembers(target.state, target.link.access) : []
  if (!witnesses.some(({state}) => state?.lacks?.includes('password'))) return []
  return [{text: 'The old server is in protected mode, and kv lets other machines in without a password.', hint}]
}

/** Undefined: this version of kv has no such setting. */
export async function ownSetting({link}: Target, name: string): Promise<string | undefined> {
  return replyText(replyEntries(await link.call(['CONFIG', 'GET', name]))?.[0]?.[1])
}

/**
 * The commands of kv that the old server has removed or renamed, and DEBUG unless all its clients may use that.
 * `major`: its version.
 */
export async function removedCommands(source: Source, master: Address, major: number): Promise<string[]> {
  const names = commandsOf(major)
  const described = await source.send(master, ['COMMAND', 'INFO', ...names])
  const removed = names.filter((_, i) => isList(described) && described[i] === null)
  const hasDebug = major < 7 || (await source.setting(master, 'enable-debug-command')) === 'yes'
  return [...new Set([...removed, ...(hasDebug ? [] : ['debug'])])].sort()
}

/** The removed commands that a login of the old server can use in kv. */
async function commandGains(
  {target, own, old}: SidesWithUsers,
  removed: readonly string[],
  willDisable: boolean,
): Promise<Gain[]> {
  const disabled = (await ownSetting(target, 'disabled-commands'))?.split(' ')
  const isOff = (name: string): boolean =>
    (willDisable ? disabled && mayDisable(name) : disabled?.includes(name)) === true
  const left = removed.filter((name) => !isOff(name))
  if (left.length === 0) return []
  const users = (old ?? own).flatMap((user) => {
    const same = own.find(({name}) => name === user.name)
    const isShared = same === undefined || user.name === DEFAULT_USER || sharesLogin(rulesOf(same), rulesOf(user))
    return isShared && rulesOf(same ?? user).isOn ? [rulesOf(same ?? user)] : []
  })
  const gained = left.filter((name) => users.some((user) => mayRun(user, name)))
  if (gained.length === 0) return []
  const text = `The old server has removed or renamed ${gained.join(', ').toUpperCase()}, and kv has not.`
  const isLater = gained.every((name) => OF_NODES.test(name) || name === 'debug')
  return [
    {isLater, text, hint: `Give the applications' users the rules ${gained.map((name) => `-${name}`).join(' ')}.`},
  ]
}
