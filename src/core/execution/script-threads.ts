/** The threads that the host lends to long scripts. script/thread-talk.ts defines their messages. */

/** The bytes of a message are `bytes[0, length)`, and valid until the next message comes. */
export interface Message {
  readonly kind: number
  readonly bytes: Buffer
  readonly length: number
}

/** The engine's end of a thread. */
export interface ScriptThread {
  /** True while the thread computes. When it has a message, the host schedules background work. */
  readonly isWorking: boolean
  /** The caller must not change the pieces until the answer has arrived. */
  send(kind: number, pieces: readonly Buffer[]): void
  /** Returns null if no complete message has arrived yet. */
  receive(): Message | null
  /** Returns the thread to the host, and kills the script if it is still running. */
  end(): void
}

export interface ScriptThreads {
  readonly hasFree: boolean
  /** Returns null if the system allows no further thread. */
  take(): ScriptThread | null
  readonly isKeeperFree: boolean
  /** Like `take`, for the one thread that keeps the variables of libraries. Killing its script does not end it. */
  takeKeeper(): ScriptThread | null
  /** Ends that thread, unless it is in use. The next `takeKeeper` starts another. */
  endKeeper(): void
}
