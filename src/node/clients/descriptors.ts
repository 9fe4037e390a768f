/**
 * Finds how many more file descriptors this process may open. Beyond that limit a client is disconnected without a
 * message, so the node admits fewer clients.
 */
import {readdirSync, readFileSync} from 'node:fs'

/** Descriptors kept free for files, for peers, and for sending an error to rejected clients. */
const RESERVED = 64

/** Returns how many clients the free file descriptors allow, or Infinity if the limit is unknown. */
export function clientsThatFit(): number {
  try {
    const limits = readFileSync('/proc/self/limits', 'latin1')
    const limit = Number(/^Max open files\s+(\d+)/m.exec(limits)?.[1] ?? Infinity)
    const left = limit - readdirSync('/proc/self/fd').length
    return Math.max(1, left - Math.min(RESERVED, Math.floor(left / 2)))
  } catch {
    return Infinity
  }
}
