/**
 * One data dir for all cores: the first uses the folder itself, so that a plain node can grow, and core 1 uses `core-1`
 * in it.
 */
import {readdir} from 'node:fs/promises'
import {join} from 'node:path'

export function folderOf(dataDir: string, index: number): string {
  return index === 0 ? dataDir : join(dataDir, `core-${index}`)
}

/**
 * The indexes of the cores that have a subfolder, so never 0. Empty if the data dir cannot be read: opening it reports
 * that error later.
 */
export async function coresIn(dataDir: string): Promise<number[]> {
  const names = await readdir(dataDir).catch(() => [])
  return names.flatMap((name) => /^core-([1-9]\d?)$/.exec(name)?.[1] ?? []).map(Number)
}
