/**
 * Requests with the replies that Redis 8.8 gave with the modules of Redis Stack 7.4. Each case starts on an empty
 * server.
 */
import {readFileSync} from 'node:fs'
import {gunzipSync} from 'node:zlib'

/** Each character is one byte. */
export interface Answer {
  readonly request: readonly string[]
  readonly resp2: string
  readonly resp3: string
}

export function casesOf(name: string, folder: string | URL = import.meta.url): Answer[][] {
  const lines = gunzipSync(readFileSync(new URL(`${name}.jsonl.gz`, folder)))
    .toString()
    .trim()
    .split('\n')
  return lines.map((line) => JSON.parse(line) as Answer[])
}
