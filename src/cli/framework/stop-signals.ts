/** The signals that stop a command which runs in the foreground. */

/**
 * `timeout` and other wrappers signal both the process and its group. The same signal within this time is that echo.
 */
const ECHO_MS = 200
/** SIGHUP comes when the terminal closes. */
export const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

export type StopSignal = (typeof STOP_SIGNALS)[number]

/** The process itself, except in tests. */
export interface SignalSource {
  on(event: StopSignal, listener: () => void): unknown
  off(event: StopSignal, listener: () => void): unknown
}

/** Calls `stop` for each signal that is no echo, until the result is disposed of. */
export function onStopSignals(
  stop: (signal: StopSignal) => void,
  source: SignalSource = process,
  signals: readonly StopSignal[] = STOP_SIGNALS,
): Disposable {
  const listening = new DisposableStack()
  for (const signal of signals) {
    let lastAtMs = -Infinity
    const listener = (): void => {
      if (performance.now() - lastAtMs < ECHO_MS) return
      lastAtMs = performance.now()
      stop(signal)
    }
    source.on(signal, listener)
    listening.defer(() => void source.off(signal, listener))
  }
  return listening
}
