/** A run ends before the disk of its nodes is full, and does not begin on one that is. */
import {statfs} from 'node:fs/promises'

/** What a user may still write to the disk of this folder. */
export async function freeBytes(folder: string): Promise<number> {
  const {bavail, bsize} = await statfs(folder)
  return bavail * bsize
}
