/** What a node passes to its watchdog thread. */
import type {Past} from '../../core/cluster/map/lineage.ts'
import type {Hello} from '../peer/peer-hello.ts'
import type {PeerRoute} from '../peer/peer-route.ts'
import type {Credentials} from '../tls/certificates.ts'

/** Given once, when the thread starts. */
export interface WatchdogData {
  /** In shared memory: the node adds 1 to its only cell with every tick. */
  readonly ticks: Int32Array
  /** The `stat` file of the node's thread in /proc; null if the system has none. */
  readonly statPath: string | null
}

/** All that is needed to connect to the node's peers in its name. Sent again whenever it changes. */
export interface Briefing {
  readonly hello: Hello
  /** The feature level of the cluster. */
  readonly level: number
  readonly past: Past
  readonly secret: string | null
  readonly credentials: Credentials | null
  readonly routes: readonly PeerRoute[]
}
