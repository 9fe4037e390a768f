/**
 * One data dir for all nodes of a supervisor. The first uses the folder itself, so that a plain node can grow. The
 * others use numbered folders in it: `core-1` for --cores, and `node-2` for `kv start`.
 */
import {readdir} from 'node:fs/promises'
import {join} from 'node:path'

export function folderOf(dataDir: string, index: number): string {
  return index === 0 ? dataDir : join(dataDir, `core-${index}`)
}

/** The indexes of the cores that have a subfolder, so never 0. */
export function coresIn(dataDir: string): Promise<number[]> {
  return numbersIn(dataDir, 'core')
}

/** Empty if the data dir cannot be read: opening it reports that error later. */
export async function numbersIn(dataDir: string, kind: 'core' | 'node'): Promise<number[]> {
  const names = await readdir(dataDir).catch(() => [])
  return names.flatMap((name) => new RegExp(`^${kind}-([1-9]\\d?)$`).exec(name)?.[1] ?? []).map(Number)
}
