/** The data that a node passes to its watchdog thread. */
import type {Past} from '../../core/cluster/map/lineage.ts'
import type {Hello} from '../peer/peer-hello.ts'
import type {PeerRoute} from '../peer/peer-route.ts'
import type {Credentials} from '../tls/certificates.ts'

/** The data that is passed once, when the thread starts. */
export interface WatchdogData {
  /** A counter in shared memory, which the node increments on every tick. */
  readonly ticks: Int32Array
  /** The `stat` file of the node's thread in /proc; null if the system has none. */
  readonly statPath: string | null
}

/** The data that the watchdog needs to connect to peers in the node's name. It is sent again whenever it changes. */
export interface Briefing {
  readonly hello: Hello
  /** The feature level of the cluster. */
  readonly level: number
  readonly past: Past
  readonly secret: string | null
  readonly credentials: Credentials | null
  readonly routes: readonly PeerRoute[]
}
