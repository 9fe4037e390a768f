/** Node.js' event loop, as the core's forwarding uses it. Its timers do not keep the process alive. */
import type {EventLoop} from '../../tunnel/event-loop.ts'

export const NODE_LOOP: EventLoop = {
  now: () => performance.now(),
  afterInput: (run) => process.nextTick(run),
  afterReads: (run) => void setImmediate(run),
  after: (ms, run) => void setTimeout(run, ms).unref(),
}
