/** Long replies leave their buffers behind as garbage, and V8 alone lets that grow to several times the live ones. */
import {getHeapStatistics} from 'node:v8'
import {collectInSteps} from '../../threads/collect.ts'

const CHECK_MS = 200
const GROWTH_BYTES_MAX = 64 * 1024 * 1024

/** Starts a garbage collection whenever the buffers have grown, until the returned timer is cleared. */
export function collectBuffers(): NodeJS.Timeout {
  let lowestBytes = 0
  return setInterval(() => {
    const bytes = getHeapStatistics().external_memory
    const hasGrown = bytes - lowestBytes > GROWTH_BYTES_MAX
    if (hasGrown || bytes < lowestBytes) lowestBytes = bytes
    if (hasGrown) collectInSteps()
  }, CHECK_MS).unref()
}
