/** Long replies leave their buffers behind as garbage, and V8 alone lets that grow to several times the live ones. */
import {getHeapStatistics} from 'node:v8'
import {collectInSteps} from '../../threads/collect.ts'
import {Trimmer} from '../../threads/trimmer.ts'

const CHECK_MS = 200
const GROWTH_BYTES_MAX = 64 * 1024 * 1024
/** While the buffers are large, collections repeat at this interval, because the buffers' client may have left. */
const REPEAT_MS = 10_000

/** Frees unused buffers and returns their memory to the system, until the returned timer is cleared. */
export function collectBuffers(): NodeJS.Timeout {
  const trimmer = new Trimmer()
  let lowestBytes = 0
  let collectedAt = 0
  return setInterval(() => {
    const now = performance.now()
    const bytes = getHeapStatistics().external_memory
    trimmer.tick(now, bytes)
    const hasGrown = bytes - lowestBytes > GROWTH_BYTES_MAX
    if (hasGrown || bytes < lowestBytes) lowestBytes = bytes
    const isRepeatDue = bytes > GROWTH_BYTES_MAX && now - collectedAt > REPEAT_MS
    if (!hasGrown && !isRepeatDue) return
    collectedAt = now
    collectInSteps()
  }, CHECK_MS).unref()
}
