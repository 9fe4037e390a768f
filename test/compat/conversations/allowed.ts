/**
 * The only differences from Valkey that a conversation may show. `npm run docs` copies the texts into the manual.
 *
 * An entry with `relax` changes the comparison. Any other entry would let the two servers' data drift apart, so the
 * generator or the player asks for it by name. `npm run conversations -- --forbid NAME` shows what an entry hides.
 */
import {bucketOf} from '../../../src/client/routing/key-bucket.ts'
import {SPREAD_DATABASE, type Situation} from './routes.ts'
import {ALL_KEYS, BROKEN_REDIRECT, type Frame} from './frame.ts'
import type {Request} from './step.ts'

/** The frames that one client has received in one step, from Valkey and from kv. */
export interface Received {
  readonly wanted: readonly Frame[]
  readonly got: readonly Frame[]
}

/** The sources of the invalidations that the client has received from each server, in this step or before. */
export type Invalidated = Readonly<Record<keyof Received, ReadonlySet<string>>>

interface AllowedDifference {
  readonly where: keyof typeof PLACES
  readonly text: string
  /** `sent`: the requests of all clients in this step. */
  readonly relax?: (received: Received, invalidated: Invalidated, sent: readonly Request[]) => Received
}

const PLACES = {
  everywhere: () => true,
  'the spread database': ({route}) => route.database === SPREAD_DATABASE,
  'the proxy': ({route}) => route.through === 'proxy',
  'moves and restarts': ({work}) => work !== 'none',
  'the proxy, in restarts': ({route, work}) => route.through === 'proxy' && work === 'restarts',
} satisfies Record<string, (situation: Situation) => boolean>

// No entry lets a cache keep a stale value: `staleKeys` in compare.ts does not consult this list.
const LIST = {
  'script-error': {
    where: 'everywhere',
    text: "The error of a script has the script's SHA-1, as in Redis.",
    relax: (received) =>
      onBoth(received, (frame) => ({
        ...frame,
        text: frame.text.replace(/ script: [0-9a-f]{40}, on @/g, ' script: on @'),
      })),
  },
  'denied-transaction': {
    where: 'everywhere',
    text: 'If a user loses the permission for a queued command before `EXEC`, none of the transaction runs. Valkey runs the other commands.',
  },
  'last-pushes': {
    where: 'everywhere',
    text: 'A client that quits may miss the pushes that its own last requests cause on another node.',
    relax: ({wanted, got}) => {
      if (got.at(-1)?.kind !== 'close' || !wanted.some(({kind}) => kind === 'reply')) return {wanted, got}
      const arrived = Map.groupBy(got, ({kind, source}) => kind + source)
      const isDue = ({kind, source}: Frame): boolean =>
        kind === 'reply' || arrived.get(kind + source)?.pop() !== undefined
      return {wanted: wanted.filter(isDue), got}
    },
  },
  'full-invalidation': {
    where: 'everywhere',
    text: 'A tracking client may be told to drop all keys, for example after `SELECT`. It may then get no invalidation for a key that it has not read since.',
    relax: (received, {wanted, got}) =>
      withoutInvalidations(received, (source) => got.has(ALL_KEYS) && (source === ALL_KEYS || wanted.has(source))),
  },
  'broken-redirect': {
    where: 'everywhere',
    text: '`tracking-redir-broken` comes once, when the other connection closes. Valkey sends it in place of each invalidation.',
    relax: (received, {got}) =>
      withoutInvalidations(received, (source) => source === BROKEN_REDIRECT && got.has(source)),
  },
  'late-pop': {
    where: 'the spread database',
    text: 'A blocking command with keys in several buckets takes its element just after the push. Another request may come in between, and take or delete it.',
  },
  'event-order': {
    where: 'the spread database',
    text: 'The keyspace notifications of one `MSET`, `DEL` or `UNLINK` are in order only within each bucket.',
    relax: (received, _, sent) => {
      const split = sent.filter(({words}) => words.length > 2 && /^(MSET|DEL|UNLINK)$/.test(words[0] as string))
      const isOfSplit = ({kind, key}: Frame): boolean =>
        kind === 'event' && split.some(({words}) => words.includes(key!))
      return onBoth(received, (frame) =>
        isOfSplit(frame) ? {...frame, source: `${frame.source} ${bucketOf(frame.key!)}`} : frame,
      )
    },
  },
  'extra-invalidation': {
    where: 'the spread database',
    text: 'An invalidation may come more than once, or in spite of `NOLOOP`.',
    relax: ({wanted, got}) => {
      const due = Map.groupBy(wanted, ({text}) => text)
      return {wanted, got: got.filter(({kind, text}) => kind !== 'invalidation' || due.get(text)?.pop())}
    },
  },
  'spread-flush': {
    where: 'the spread database',
    text: '`FLUSHDB` may invalidate the deleted keys by name, and not all keys at once. Other keys stay tracked.',
    relax: (received, {wanted}) =>
      withoutInvalidations(received, (source) => wanted.has(ALL_KEYS) && source !== BROKEN_REDIRECT),
  },
  'client-address': {
    where: 'the proxy',
    text: "In `CLIENT LIST` and `CLIENT KILL`, `laddr` is a node's address. Without a tunnel, `addr` is the proxy's.",
  },
  'client-id': {
    where: 'the proxy, in restarts',
    text: 'A client gets a new id when its node stops. A client that tracks with `REDIRECT` is disconnected then.',
  },
  'aborted-watch': {
    where: 'moves and restarts',
    text: '`EXEC` after `WATCH` may return nil although no watched key has changed. Nothing of the transaction has run.',
  },
  'early-invalidation': {
    where: 'moves and restarts',
    text: 'A tracked key is invalidated when it moves, in place of its next change.',
    relax: (received) => withoutInvalidations(received, (source) => source !== BROKEN_REDIRECT),
  },
  'waiting-order': {
    where: 'moves and restarts',
    text: 'A blocked client starts to wait again at the new master. Another client may get ahead of it.',
  },
} satisfies Record<string, AllowedDifference>

export type Allowance = keyof typeof LIST
export const ALLOWED: Readonly<Record<Allowance, AllowedDifference>> = LIST
export const ALLOWANCES = Object.keys(LIST) as Allowance[]

/** A second Valkey is allowed nothing. */
export function allowancesIn(situation: Situation): Allowance[] {
  return situation.route.through === 'valkey' ? [] : ALLOWANCES.filter((name) => PLACES[ALLOWED[name].where](situation))
}

function onBoth({wanted, got}: Received, change: (frame: Frame) => Frame): Received {
  return {wanted: wanted.map(change), got: got.map(change)}
}

function withoutInvalidations({wanted, got}: Received, isDropped: (source: string) => boolean): Received {
  const stays = ({kind, source}: Frame): boolean => kind !== 'invalidation' || !isDropped(source)
  return {wanted: wanted.filter(stays), got: got.filter(stays)}
}
