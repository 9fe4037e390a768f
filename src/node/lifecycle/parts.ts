/** The parts of a running node, and what its shutdown (shutdown.ts) does with them. */
import {servedKeys} from '../../core/execution/sizes/served-keys.ts'
import {dismissStandalone} from '../clients/dismiss-standalone.ts'
import {outlives} from '../cluster/leave-cluster.ts'
import {withdraw, workLeft} from '../cluster/planned-stop.ts'
import {Shutdown} from './shutdown.ts'
import type {Engine} from '../../core/engine.ts'
import type {Admin} from '../admin/admin.ts'
import type {ClientServer} from '../clients/server.ts'
import type {ClusterDriver} from '../cluster/cluster-driver.ts'
import type {NodeLog} from '../log.ts'
import type {Ticker} from '../runtime/ticker.ts'
import type {Saver} from '../savefile/saver.ts'
import type {UsersFileEdits} from '../security/users-file-edits.ts'
import type {Certificates} from '../tls/certificates.ts'
import type {Supervisor} from './node-control.ts'
import type {DataDir} from './data-dir.ts'

export interface Parts {
  readonly engine: Engine
  readonly server: ClientServer
  readonly ticker: Ticker
  /** Writes the file named by --save-file. Null without that flag. */
  readonly saver: Saver | null
  /** The saver for SAVE and BGSAVE: `saver` if there is one, otherwise one that writes to the data dir. */
  readonly dumper: Saver | null
  readonly dataDir: DataDir | null
  readonly driver: ClusterDriver
  readonly admin: Admin | null
  readonly certificates: Certificates | null
  readonly supervisor: Supervisor | undefined
  readonly edits: UsersFileEdits
}

export function makeShutdown(log: NodeLog, parts: Parts, onStop: () => string | null): Shutdown {
  const {engine, server, ticker, saver, dumper, dataDir, driver, admin, certificates, supervisor} = parts
  const shutdown = new Shutdown({
    log,
    onStop,
    redirectMs: server.redirectMs,
    dismissStandalone: (isForced) => dismissStandalone(server, isForced),
    stopListening: () => server.ports.close(),
    listenAgain: () => server.listen(),
    depart: ({kind, mode}, isForced) =>
      driver.depart(kind, {isForced, stranded: () => void saveStranded(mode === 'nosave' ? null : saver, log)}),
    workLeft: () => workLeft(engine.cluster),
    withdraw: (isForced) => withdraw(engine.cluster, isForced),
    stay: () => driver.stay(),
    ...(supervisor && {drained: () => supervisor.drained()}),
    dismissClients: () => {
      const clients = server.dismissible
      for (const client of clients) client.end()
      return clients.length === 0
    },
    isLogBusy: () => engine.cluster?.journal?.isBusy ?? false,
    killScripts: (isOn) => (engine.scripting.runner.running.isStopping = isOn),
    hasHolds: () => engine.parking.bucketOfOtherHold >= 0,
    pauseWrites: () => engine.pause.forStop(),
    release: (isStopping) => engine.release(isStopping),
    arrivalCount: () => server.received + server.bytesIn,
    busyCount: () => server.busyCount(),
    save: saver === null ? null : () => saveWhenFree(saver, engine),
    isLogged: () => engine.cluster?.journal?.isComplete ?? false,
    isLogBehind: () => engine.cluster?.isAdmitted === true && engine.cluster.disk?.isBehind === true,
    logLack: () => engine.cluster?.disk?.lack ?? '',
    hasSaved: () => saver?.hasAll ?? false,
    cancelSave: () => saver?.cancel(),
    keyCount: () => servedKeys(engine),
    closeClients: (isNow) => server.closeAll(isNow),
    clientCount: () => server.dismissible.length + server.proxyTunnels.endingCount,
    finish: async (isOver) => {
      dumper?.cancel()
      await dumper?.idle()
      server.stopIdleTimer()
      ticker.stop()
      admin?.stop()
      certificates?.stop()
      await driver.end(isOver && !engine.cluster?.isGone && !saver?.isForReturn)
      await parts.edits.idle()
      await dataDir?.release()
    },
  })
  void dataDir?.lost.then(({message}) => {
    dumper?.saveAside()
    return shutdown.fail(message)
  })
  return shutdown
}

/** Waits for any background save and then saves again, because that save may lack the latest changes. */
async function saveWhenFree(saver: Saver, {cluster}: Engine): Promise<void> {
  await saver.idle()
  if (saver.maySave) await saver.save(cluster && outlives(cluster) ? 'snapshot' : 'final', true)
}

/**
 * Saves all copies when there is no leader to hand them over. The other nodes may be gone permanently, so killing this
 * node must not lose data that only it has. Errors: none.
 */
async function saveStranded(saver: Saver | null, log: NodeLog): Promise<void> {
  const what = 'waiting for a leader to hand over the buckets; a second stop request skips the handover'
  if (!saver?.maySave) return log.warn({}, what)
  await saver.idle()
  await saver.saveCopies().then(
    () => log.warn({file: saver.path}, `${what}. All that it has is in its savefile`),
    (error: unknown) =>
      log.error({error: String(error)}, `${what}. Its savefile was not written: its data would be gone`),
  )
}
