/**
 * `npm run chaos:plants -- --only a,b --seed S`: every planted bug that processes on one machine can show, hunted by
 * `kv chaos` with real processes for two minutes at most. A row for each; exit code 1 if one was not found. Most are
 * found within 35 s.
 *
 * Only the simulator hunts the others (test/verify/sim/plants.test.ts). Some of them show only if:
 *
 *   keep-seat                 a process is back before any other node has found its port closed
 *   early-join                a master dies while the end of a snapshot is in transit
 *   copy-ignores-delete       a key is deleted in the few ms in which the snapshot of its bucket is in transit
 *   lease-before-read         a process is paused between two instructions, for longer than its lease
 *   promote-on-reset          a firewall refuses the peers of a node that still runs
 *   skip-agreement            two masters of a bucket die within one round trip
 *   split-transaction         one half of a packet arrives, and then its sender dies
 *   relative-ttl              two copies are compared while keys with a TTL exist
 *   promote-half-applied      a master dies while its replica applies a large group of records
 *   lost-is-empty             a bucket is lost, which the tester never lets happen
 *   log-ack-before-fsync      the data log and all data nodes lose their power
 *   failed-sync-counts        a disk fails to sync, and its machine loses its power later
 *   older-copy-serves         all copies die, and one machine loses power
 *   outsider-serves           all in-sync copies return much later than one that was out of sync
 *   unfinished-image-counts   a node dies while its journal gets a new snapshot
 *   renewal-drops             old files of a journal are deleted, and its node dies before the next write to the key
 */
import {mkdtempSync, readFileSync, rmSync} from 'node:fs'
import {tmpdir} from 'node:os'
import {join} from 'node:path'
import {parseArgs} from 'node:util'
import {startChild} from '../../support/child.ts'
import {REPO_ROOT} from '../../support/kv.ts'
import type {RunRecord} from '../../../src/verify/chaos/run-record.ts'

/** For bugs that show only if the cluster has healed between two faults. */
const LIGHT = ['--rate', '800', '--clients', '50']
/** The faults that bring it out, and flags that differ from `BASE`. */
const HUNTS: Readonly<Record<string, readonly [faults: string, ...flags: string[]]>> = {
  'ack-before-replica': ['partition,one-way,late,kill'],
  'ack-majority': ['partition', '--replicas', '2', '--nodes', '5', '--every', '10s', ...LIGHT],
  'dirty-read': ['partition,one-way,late,kill'],
  'read-without-lease': ['partition,one-way,isolate-leader,pause'],
  'sleep-unnoticed': ['sleep'],
  'skip-epoch-check': ['pause,partition,one-way,kill'],
  'forget-epoch': ['pause,partition,one-way,kill'],
  'drop-tail': ['kill,bounce,move'],
  'early-shrink': ['partition,one-way', '--nodes', '3', '--every', '8s', ...LIGHT],
  'drop-replica': ['none', '--nodes', '3', '--seconds', '45', '--rate', '600', '--clients', '30'],
  'drop-record': ['kill,move'],
  'serve-after-handoff': ['move,join', '--keys', '200', '--work', 'register,counter'],
  'handover-evicts': ['stop,leave', '--nodes', '3', '--seconds', '30'],
  'give-twice': ['kill', '--work', 'queue', '--seconds', '30'],
  'half-transaction': ['move', '--long', '--work', 'transfer', '--keys', '200', '--seconds', '30'],
  'script-twice': ['move', '--long', '--work', 'counter', '--keys', '200', '--seconds', '30'],
  'forward-twice': ['kill,bounce', '--standalone', '--work', 'counter', '--keys', '2000', '--nodes', '3'],
  'serve-gone': ['kill', '--work', 'queue', '--seconds', '30'],
  'pop-unrecorded': ['kill,move', '--work', 'queue'],
  'entry-unrecorded': ['kill,move', '--work', 'stream'],
  'group-unrecorded': ['kill,move', '--work', 'stream'],
  'pending-unrecorded': ['kill,move', '--work', 'stream'],
  'xack-unrecorded': ['kill,move', '--work', 'stream'],
  'sync-after-ack': ['power', '--fsync', 'always', '--every', '1s'],
  'catch-up-skips': ['restart', '--nodes', '3'],
  'second-cluster': ['stop-all', '--nodes', '3'],
  'log-skip-record': ['log-kill,kill', '--log-node', '--seconds', '30'],
}
const BASE: Readonly<Record<string, string>> = {
  '--seconds': '120',
  '--nodes': '4',
  '--every': '2s',
  '--clients': '100',
  '--rate': '2k',
}

const {values} = parseArgs({options: {only: {type: 'string'}, seed: {type: 'string', default: '7'}}})
const names = values.only?.split(',') ?? Object.keys(HUNTS)
const folder = mkdtempSync(join(tmpdir(), 'kv-plants-'))

for (const name of names) {
  const [faults, ...own] = HUNTS[name]!
  const report = join(folder, name)
  const base = Object.entries(BASE).filter(([flag]) => !own.includes(flag))
  const flags = [...base.flat(), ...own, '--seed', values.seed, '--plant', name, '--faults', faults, '--report', report]
  const run = startChild(join(REPO_ROOT, 'bin/kv'), ['chaos', ...flags])
  const code = await run.exited
  if (code === 2) throw new Error(run.stderr())
  const {verdict, durationMs, findings, reasons, faults: hit} = readRecord(report)
  const first = findings[0] ? `${findings[0].rule}: ${findings[0].reason}` : (reasons[0] ?? '-')
  const took = `${(durationMs / 1000).toFixed(0)} s`
  console.log(
    `${name.padEnd(22)}${verdict.padEnd(11)}${took.padStart(6)} ${String(hit.length).padStart(4)} faults  ${first}`,
  )
  if (code !== 8) process.exitCode = 1
}
rmSync(folder, {recursive: true})

function readRecord(report: string): RunRecord {
  return JSON.parse(readFileSync(join(report, 'report.json'), 'utf8')) as RunRecord
}
