/**
 * Checks that the nodes and proxies come to rest when they have nothing to do. A process that spins starves the others,
 * and their stalls must not excuse what it has caused.
 */
import {pause} from '../deadline.ts'
import {isAsleep} from '../thread-times.ts'
import {seconds} from './ending.ts'
import type {Driver, Place} from '../driver.ts'
import type {Check} from '../run-record.ts'

const LOOK_MS = 20
/** A process is at rest once its thread is asleep at this many looks in a row. */
const LOOKS_ASLEEP = 10
/** A process may have background work left. Stalls count as time here, because a process that spins causes them. */
const REST_TIMEOUT_MS = 60_000

/** No client may be working. */
export async function checkIdle(
  driver: Pick<Driver, 'places' | 'proxies'>,
  timeoutMs = REST_TIMEOUT_MS,
): Promise<Check> {
  const what = 'no process keeps computing after the clients have stopped'
  const {places, proxies = []} = driver
  const watched = [...places, ...proxies].filter(
    ({state, pid}) => state === 'up' && pid !== null && isAsleep(pid) !== null,
  )
  if (watched.length === 0) return {what, result: 'skipped', detail: 'the tester cannot watch these processes'}
  const restless = new Map(watched.map((place) => [place, 0]))
  for (
    const untilMs = performance.now() + timeoutMs;
    restless.size > 0 && performance.now() < untilMs;
    await pause(LOOK_MS)
  ) {
    for (const [place, count] of restless) {
      if (isAsleep(place.pid!) === false) restless.set(place, 0)
      else if (count + 1 < LOOKS_ASLEEP) restless.set(place, count + 1)
      else restless.delete(place)
    }
  }
  if (restless.size === 0) return {what, result: 'ok', detail: namesOf(watched)}
  return {what, result: 'wrong', detail: `${namesOf([...restless.keys()])} did not rest within ${seconds(timeoutMs)}`}
}

function namesOf(places: readonly Place[]): string {
  return places.map(({name}) => name).join(', ')
}
