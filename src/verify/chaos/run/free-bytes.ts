/** A run ends before the disk of its nodes is full, and does not begin on one that is. */
import {statfs} from 'node:fs/promises'

/** The bytes that an unprivileged user can still write to this folder's disk. */
export async function freeBytes(folder: string): Promise<number> {
  const {bavail, bsize} = await statfs(folder)
  return bavail * bsize
}
