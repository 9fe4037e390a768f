/** The threads that the host lends to long scripts. script/thread-talk.ts defines their messages. */

/** The bytes of a message are `bytes[0, length)`, and valid until the next message comes. */
export interface Message {
  readonly kind: number
  readonly bytes: Buffer
  readonly length: number
}

/** The engine's end of a thread. */
export interface ScriptThread {
  /** The thread computes. The host asks for background work when it has a message. */
  readonly isWorking: boolean
  /** The pieces must stay as they are until the answer has come. */
  send(kind: number, pieces: readonly Buffer[]): void
  /** Null: there is no whole message yet. */
  receive(): Message | null
  /** Gives the thread back. A script that it still runs is ended. */
  end(): void
}

export interface ScriptThreads {
  readonly hasFree: boolean
  /** Null: the system allows no further thread. */
  take(): ScriptThread | null
}
