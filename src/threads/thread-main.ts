/** The entry point of a script's thread (threads.ts). It runs one script after the other, and guards its own heap. */
import {getHeapStatistics} from 'node:v8'
import {workerData} from 'node:worker_threads'
import {SCRIPT_MEMORY_BYTES_MAX} from '../constants.ts'
import {ThreadRun} from '../core/execution/script/thread-run.ts'
import {PAUSE, START} from '../core/execution/script/thread-talk.ts'
import {LimitError} from '../lua/runtime/budget.ts'
import {collectGarbage} from './collect.ts'
import {Pipe, THREAD} from './pipe.ts'
import type {ThreadPort} from '../core/execution/script/thread-run.ts'
import type {Message} from '../core/execution/script-threads.ts'

/**
 * The heap is measured after this many slices of steps. V8's own limit is no guard: a large allocation beyond it ends
 * the whole process.
 */
const SLICES_PER_LOOK = 8
const LARGE_SLICE_STEPS = 100_000
/**
 * The script memory limit covers the whole thread. Part of it is reserved for V8 itself. Another part is reserved for
 * garbage, or a script near the limit would trigger collections all the time.
 */
const HEAP_BYTES_MAX = SCRIPT_MEMORY_BYTES_MAX * 0.88
const LIVE_BYTES_MAX = SCRIPT_MEMORY_BYTES_MAX * 0.78
/** In lockstep the engine gets a turn after this many steps. */
const STEPS_PER_PAUSE = 200_000

const {memory, isLockstep, isKeeper} = workerData as {
  readonly memory: SharedArrayBuffer
  readonly isLockstep: boolean
  readonly isKeeper: boolean
}
const pipe = new Pipe(memory, THREAD)

/** Thrown when the engine has abandoned the script and sent the next one. Lua cannot catch this. */
class Restart extends Error {
  readonly start: Message

  constructor(start: Message) {
    super()
    this.start = start
  }
}

function nextMessage(): Message {
  for (;;) {
    pipe.wait(Infinity)
    const message = pipe.take()
    if (message !== null) return message
  }
}

function usedBytes(): number {
  const {used_heap_size: heap, external_memory: external} = getHeapStatistics()
  return heap + external
}

function isOverLimit(comingBytes: number): boolean {
  if (usedBytes() + comingBytes < HEAP_BYTES_MAX) return false
  collectGarbage()
  return usedBytes() + comingBytes > LIVE_BYTES_MAX
}

class Port implements ThreadPort {
  #slices = 0
  #steps = 0
  #pausedAt = 0

  ask(kind: number, bytes?: Buffer): Message {
    pipe.send(kind, bytes ? [bytes] : [])
    const answer = nextMessage()
    if (answer.kind === START) throw new Restart(answer)
    return answer
  }

  meter(steps: number, comingBytes: number): void {
    if (pipe.mustStop || (isLockstep && steps - this.#pausedAt >= STEPS_PER_PAUSE)) {
      this.#pausedAt = steps
      this.ask(PAUSE)
    }
    // One slice may be a single large allocation.
    const isDue = ++this.#slices % SLICES_PER_LOOK === 0 || steps - this.#steps > LARGE_SLICE_STEPS
    this.#steps = steps
    if ((isDue || comingBytes > 0) && isOverLimit(comingBytes)) throw new LimitError('memory')
  }

  cpuMs(): number {
    if (isLockstep) return 0
    const {user, system} = process.threadCpuUsage()
    return (user + system) / 1000
  }
}

const keeper = isKeeper ? new ThreadRun(true) : null
for (let start = nextMessage(); ;) {
  const port = new Port()
  try {
    port.ask(...(keeper ?? new ThreadRun(false)).run(start, port))
  } catch (error) {
    if (!(error instanceof Restart)) throw error
    start = error.start
  }
}
