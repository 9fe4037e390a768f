/** Classifies a request by what it is about, which decides the kind of port that it goes to. Pure. */
import type {Request} from './request.ts'

/**
 *   keys       names keys
 *   index      names a search index
 *   listing    lists or counts the keys or indexes of a database
 *   database   uses a database without naming a key
 *   numbered   names databases by their numbers, so it needs a standalone port
 *   cluster    manages the cluster, so it needs a cluster port
 *   server     covers the whole cluster on a standalone port, and one node on a cluster port
 *   node       is the same on both kinds of ports
 */
export type Subject = 'keys' | 'index' | 'listing' | 'database' | 'numbered' | 'cluster' | 'server' | 'node'

const BY_NAME: readonly (readonly [RegExp, Subject])[] = [
  [/^(KEYS|SCAN|DBSIZE|RANDOMKEY|FT\._LIST) /, 'listing'],
  [/^FT\.(?!SUG)/, 'index'],
  [/^(FLUSHDB|FLUSHALL|EVAL\w*|FCALL\w*|WAIT|WAITAOF|EXEC|P?SUBSCRIBE) /, 'database'],
  [/^(SELECT |SWAPDB |INFO KEYSPACE$)/, 'numbered'],
  [/^(CLUSTER|CLUSTERSCAN|LISTBUCKETS|REQUESTMOVE|DUMPBUCKET|BUCKETMOVED|READONLY|READWRITE|ASKING) /, 'cluster'],
  [/^((INFO|SLOWLOG|COMMANDLOG|LATENCY|CLIENT|ROLE|PUBLISH|PUBSUB) |ACL LOG$|CONFIG RESETSTAT$)/, 'server'],
]

export function subjectOf({name, texts, keys}: Request): Subject {
  if (keys.length > 0) return 'keys'
  const head = `${name} ${texts[1] ?? ''}`
  return BY_NAME.find(([names]) => names.test(head))?.[1] ?? 'node'
}

/** The name of the index, in a request whose subject is `index`. */
export function indexOf({name, words}: Request): Buffer | undefined {
  return words[['FT.ALIASADD', 'FT.ALIASUPDATE', 'FT.CURSOR'].includes(name) ? 2 : 1]
}

/** The pattern of KEYS or SCAN, without the backslash that may stand before a brace. */
export function patternOf({name, words, texts}: Request): Buffer | undefined {
  const at = name === 'KEYS' ? 1 : name === 'SCAN' && texts.includes('MATCH') ? texts.indexOf('MATCH') + 1 : -1
  const pattern = words[at]
  return pattern && Buffer.from(pattern.toString('latin1').replace(/\\([{}])/g, '$1'), 'latin1')
}
