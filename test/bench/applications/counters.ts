/** Counts what an application has lost or done twice, from the lines of its journal. */

export interface Damage {
  readonly lost: number
  readonly doubled: number
}

/** A job whose enqueueing failed may run once or never. */
export function damageOfJobs(acknowledged: readonly string[], done: readonly string[]): Damage {
  const distinct = new Set(done)
  return {lost: acknowledged.filter((job) => !distinct.has(job)).length, doubled: done.length - distinct.size}
}

/** A broadcast is not stored, so the messages from before the receiver's first one were not meant for it. */
export function damageOfBroadcasts(sent: readonly string[], received: readonly string[]): Damage {
  return damageOfJobs(sent.slice(Math.max(0, sent.indexOf(received[0] ?? ''))), received)
}

/**
 * Each line has the number of a call, from 0, and the value that its increment returned. A call without a line has
 * failed, and may have counted once.
 */
export function damageOfCounts(lines: readonly string[]): Damage {
  let [lost, doubled, lastCall, lastValue] = [0, 0, -1, 0]
  for (const line of lines) {
    const [call, value] = line.split(' ').map(Number) as [number, number]
    lost += Math.max(0, lastValue + 1 - value)
    doubled += Math.max(0, value - lastValue - (call - lastCall))
    lastCall = call
    lastValue = value
  }
  return {lost, doubled}
}
