/** As journal.py. */
import {appendFileSync, existsSync} from 'node:fs'
import {join} from 'node:path'
import {setTimeout as sleep} from 'node:timers/promises'

export const REDIS_URL = process.env['REDIS_URL']!
const PAUSE_MS = Number(process.env['PAUSE_MS'] ?? 100)

function path(name: string): string {
  return join(process.env['JOURNAL']!, name)
}

export function note(name: string, what: unknown): void {
  appendFileSync(path(name), `${String(what).replaceAll('\n', ' ')}\n`)
}

export async function produce(step: (number: number) => Promise<unknown>): Promise<void> {
  let longestMs = 0
  for (let number = 0; !existsSync(path('stop')); number++) {
    const beganMs = performance.now()
    await step(number).then(
      () => note('acknowledged', number),
      (error: unknown) => note('errors', error),
    )
    const tookMs = performance.now() - beganMs
    if (number > 0 && tookMs > longestMs) note('longest', (longestMs = tookMs))
    await sleep(PAUSE_MS)
  }
}
