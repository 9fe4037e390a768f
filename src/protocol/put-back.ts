/**
 * Undoes a blocking pop whose client has disconnected. The master learns of the disconnect one hop late and may pop for
 * that client meanwhile. The sender, an entry node or `kv proxy`, then has a reply that it cannot deliver, and turns it
 * into a command that puts the elements back where they were. BLMOVE and XREADGROUP lose nothing, so they need none.
 * Asking the sender before each pop would cost every job a round trip.
 */

export type PutBack = 'LPUSH' | 'RPUSH' | 'ZADD'

const BY_COMMAND: Readonly<Record<string, PutBack>> = {
  blpop: 'LPUSH',
  brpop: 'RPUSH',
  bzpopmin: 'ZADD',
  bzpopmax: 'ZADD',
  bzmpop: 'ZADD',
}

/**
 * Returns the command that undoes the command `name`, or null if none is needed. `side` is BLMPOP's argument after the
 * keys, LEFT or RIGHT.
 */
export function putBackFor(name: string, side: string): PutBack | null {
  if (name !== 'blmpop') return BY_COMMAND[name] ?? null
  return side.toUpperCase() === 'LEFT' ? 'LPUSH' : 'RPUSH'
}

/** The request that puts back what this reply holds, in RESP2 or RESP3; null: nothing was popped. */
export function putBackRequest(name: PutBack, reply: Buffer): (string | Buffer)[] | null {
  const [key, ...popped] = valuesOf(reply)
  if (key === undefined || popped.length === 0) return null
  // Reversed, the first element is at the end of the list again, and each score comes before its member.
  popped.reverse()
  return name === 'ZADD' ? [name, key, 'NX', ...popped] : [name, key, ...popped]
}

/** The strings and doubles of a reply, however they are nested. */
function valuesOf(reply: Buffer): Buffer[] {
  const values: Buffer[] = []
  for (let at = 0; at < reply.length;) {
    const end = reply.indexOf('\r\n', at)
    const type = String.fromCharCode(reply[at]!)
    const line = reply.subarray(at + 1, end)
    const length = type === '$' ? Number(line.toString()) : -1
    at = end + 2
    if (type === ',') values.push(line)
    if (length < 0) continue
    values.push(reply.subarray(at, at + length))
    at += length + 2
  }
  return values
}
