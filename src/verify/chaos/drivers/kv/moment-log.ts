/** Records ten times a second what the tester is doing to the nodes and links, and where the newest cluster map has the voters and the databases. */
import {bucketOfUnit} from '../../../workload/databases.ts'
import {pause} from '../../deadline.ts'
import {stateOf} from './kv-states.ts'
import type {ClusterState} from '../../../../tools/cluster/cluster-state.ts'
import type {Moment} from '../../service.ts'
import type {KvCluster} from './kv-cluster.ts'
import type {KvPlace} from './kv-place.ts'

const RECORD_MS = 100
const ASK_MS = 300
/** Longer than a client waits for a reply. */
const KEPT_MS = 30_000

export class MomentLog {
  /** Oldest first. */
  readonly moments: Moment[] = []
  readonly #cluster: KvCluster
  readonly #now: () => number
  #revision = -1
  #map: Pick<Moment, 'voters' | 'copies'> = {voters: [], copies: new Map()}

  constructor(cluster: KvCluster, now: () => number) {
    this.#cluster = cluster
    this.#now = now
  }

  /** It runs until the cluster ends. Each node is asked separately, so that a silent one delays no other. */
  start(): void {
    for (const place of this.#cluster.places) void this.#repeat(ASK_MS, () => this.#ask(place))
    void this.#repeat(RECORD_MS, () => this.#record())
  }

  async #repeat(everyMs: number, step: () => Promise<void> | void): Promise<void> {
    for (; !this.#cluster.signal.aborted; await pause(everyMs)) await step()
  }

  async #ask(place: KvPlace): Promise<void> {
    const state = place.state === 'up' ? await stateOf(place).catch(() => null) : null
    if (state?.isAdmitted && state.revision >= this.#revision) this.#learn(state)
  }

  #learn({revision, members, ranges}: ClusterState): void {
    const names = new Map(members.map(({slot, id}) => [slot, this.#cluster.placeOf(id)?.name ?? '']))
    const copiesOf = (bucket: number): string[] => {
      const [, , master = -1, replicas = []] = ranges.find(([first, last]) => bucket >= first && bucket <= last) ?? []
      return [master, ...replicas].flatMap((slot) => names.get(slot) ?? [])
    }
    this.#revision = revision
    this.#map = {
      voters: members.filter(({isVoter}) => isVoter).map(({slot}) => names.get(slot)!),
      copies: {get: (unit) => copiesOf(bucketOfUnit(unit))},
    }
  }

  #record(): void {
    const {places, network} = this.#cluster
    const atMs = this.#now()
    const running = places.filter(({state}) => state === 'up' || state === 'stopping').map(({name}) => name)
    const stopping = places.filter(({state}) => state === 'stopping').map(({name}) => name)
    const busy = places.filter(({isOccupied}) => isOccupied).map(({name}) => name)
    const full = places.filter(({isDiskFull}) => isDiskFull).map(({name}) => name)
    const [cut, throttled] = [network.heldLinks(), network.throttledNames()]
    this.moments.push({atMs, running, stopping, busy, full, throttled, cut, ...this.#map})
    while (this.moments[0]!.atMs < atMs - KEPT_MS) this.moments.shift()
  }
}
