/**
 * Where connections to several nodes get other answers than connections to one server (several-nodes.test.ts), each
 * with its reason.
 */
import {KNOWN_DIFFERENCES, type KnownDifference} from './known-differences.ts'

/** Sections that are left out, as `family: title`. */
export const LEFT_OUT: Readonly<Record<string, string>> = {
  'connection: MONITOR':
    'A monitor sees its own node and the master of its database, not what other nodes answer by themselves.',
  'tracking-pushes: FLUSHALL':
    'FLUSHALL empties one database after the other, so a cache may be told several times to drop everything.',
}

/** Families in which a connection waits until its node has told the others before the next connection goes on. */
export const ASYNCHRONOUS: Readonly<Record<string, string>> = {
  pubsub: 'Messages and counts of subscribers reach other nodes one hop after the reply.',
}

export const KNOWN: readonly KnownDifference[] = KNOWN_DIFFERENCES

/** Where kv answers as Redis does, and Valkey 9.1 does not. */
export const FROM_VALKEY: readonly KnownDifference[] = [
  {
    family: 'connection',
    section: 'CLIENT KILL',
    step: 'CLIENT KILL ID abc',
    reason: 'Valkey takes several ids, and so calls this a syntax error.',
  },
  ...['Strings', 'Keys'].map((section) => ({
    family: 'events',
    section,
    step: '2> .receive',
    reason: 'For an expiry time in the past Valkey sends the event `expired`, Redis `del`.',
  })),
  {
    family: 'scripts',
    section: 'in a transaction',
    step: 'EXEC',
    reason: "Valkey's error does not have the script's SHA-1.",
  },
]
