/** The summary of keys that `kv import` and `kv export` print. */
import {counted, formatCount} from '../../tools/text/units.ts'

/** `counts`: keys by database, with holes. */
export function byDatabase(...counts: (readonly number[])[]): Record<string, number> {
  const sums: Record<string, number> = {}
  for (const one of counts) one.forEach((keys, db) => (sums[`db${db}`] = (sums[`db${db}`] ?? 0) + keys))
  return sums
}

export function added(...counts: Readonly<Record<string, number>>[]): Record<string, number> {
  const sums: Record<string, number> = {}
  for (const [name, count] of counts.flatMap((one) => Object.entries(one))) sums[name] = (sums[name] ?? 0) + count
  return sums
}

/** `db0: 1,200  db3: 7` */
export function listed(counts: Readonly<Record<string, number>>): string {
  return Object.entries(counts)
    .map(([name, count]) => `${name}: ${formatCount(count)}`)
    .join('  ')
}

export function keysAndLibraries(keys: number, libraries: number): string {
  const functions = libraries === 1 ? '1 library' : `${formatCount(libraries)} libraries`
  return counted(keys, 'key') + (libraries === 0 ? '' : ` and ${functions} of functions`)
}
