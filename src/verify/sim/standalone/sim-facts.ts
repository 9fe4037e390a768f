/** What INFO reports about a simulated process, which has no sockets or files, and uses no memory or CPU. */
import type {HostFacts} from '../../../core/execution/host.ts'

const NO_CPU = {user: 0, system: 0}

export const SIM_FACTS: HostFacts = {
  ...{processId: 0, runId: '', host: '', port: 0, peerPort: 0, isReachable: false, hasSecret: false},
  ...{startedAt: 0, system: '', executable: '', saveFile: '', dataDir: '', maxClients: 0},
  memory: () => ({systemBytes: 0, residentBytes: 0, heapBytes: 0}),
  cpu: () => ({process: NO_CPU, thread: NO_CPU}),
  ...{connectionsReceived: 0, connectionsRejected: 0, connectionsTooSlow: 0, connectionsEvicted: 0},
  ...{bytesIn: 0, bytesOut: 0, bytesInPerSecond: 0, bytesOutPerSecond: 0, operationsPerSecond: 0},
  ...{loopCycles: 0, loopBusyUs: 0, loopCyclesPerSecond: 0, loopBusyUsPerCycle: 0},
  ...{isSaving: false, lastSaveAt: 0, lastSaveOk: true, changesSinceSave: 0},
  ...{saves: 0, lastSaveTookS: -1, thisSaveTakesS: -1},
}
