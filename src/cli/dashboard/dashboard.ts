/** Joins the observer of a cluster and the server of the page. */
import {KvError} from '../../errors.ts'
import {KeyCounter} from './key-counter.ts'
import {Observer} from './observer.ts'
import {PageServer} from './page-server.ts'
import type {ConnectFlags} from '../connection/connect.ts'
import type {Frame} from './frame.ts'

export const DASHBOARD_PORT = 7378

export interface DashboardOptions {
  readonly flags: ConnectFlags
  /** Undefined: DASHBOARD_PORT, or a free one if that is taken. */
  readonly port: number | undefined
  /** The cluster is left alone until a page is opened. */
  readonly isLazy?: boolean
  /** Ends the dashboard. */
  readonly signal: AbortSignal
}

export interface Dashboard {
  /** The page's address. It has the token, so whoever knows it can read the page. */
  readonly url: string
  /** Settles when the signal has aborted and everything is closed. */
  readonly ended: Promise<void>
}

/** Errors: E_PORT_IN_USE, E_ADDRESS, E_USAGE, E_TLS. */
export async function startDashboard({flags, port, isLazy, signal}: DashboardOptions): Promise<Dashboard> {
  const observer = new Observer(flags)
  const wanted = Promise.withResolvers<void>()
  let last: Frame | null = null
  const keys = new KeyCounter(observer.link, signal)
  const firstFrame = (): Frame | null => {
    wanted.resolve()
    return last && {...last, samples: observer.samples}
  }
  const server = new PageServer(firstFrame, () => keys.count())
  const url = await server.listen(port ?? DASHBOARD_PORT).catch((error: unknown) => {
    if (port === undefined && error instanceof KvError) return server.listen(0)
    throw error
  })
  if (!isLazy || signal.aborted) wanted.resolve()
  signal.addEventListener('abort', () => wanted.resolve(), {once: true})
  const run = async (): Promise<void> => {
    await wanted.promise
    for await (const frame of observer.frames(signal)) server.send((last = frame))
  }
  return {url, ended: run().finally(() => server.close())}
}
