/** `kv import`: reads the files once to check everything, and a second time to write. */
import {ReplyError} from '../../client/errors.ts'
import {ReplayTarget} from '../replay/target.ts'
import {KvError} from '../../errors.ts'
import {requireSettled} from '../../datalog/rebuild/unfinished-spread.ts'
import {RedisData} from '../../redis-files/redis-data.ts'
import {counted} from '../text/units.ts'
import {KeySender} from './key-sender.ts'
import {importMode} from './load-mode.ts'
import {KeySizes} from './key-sizes.ts'
import {requireDatabases, requireRoom} from '../cluster/target-room.ts'
import type {Findings} from '../../redis-files/findings.ts'
import type {KeyOptions} from '../../redis-files/key-reader.ts'
import type {ClusterLink} from '../cluster/cluster-link.ts'

export interface ImportOptions {
  readonly link: ClusterLink
  readonly paths: readonly string[]
  readonly isOfCluster: boolean
  readonly replaces: boolean
  readonly skipsUnsupported: boolean
  readonly isDryRun: boolean
  readonly signal: AbortSignal
  /** `done` and `total` are bytes, over all files. */
  readonly onProgress: (phase: 'check' | 'write', done: number, total: number) => void
}

export interface ImportResult {
  readonly findings: readonly Findings[]
  /** The number of keys, and of libraries, that already existed and were left unchanged. */
  readonly kept: number
  readonly keptLibraries: number
  /** Keys that the cluster evicted meanwhile: its own, or those of the import. */
  readonly evicted: number
  /** The size of the files, and the approximate memory that one copy of the keys takes. */
  readonly bytes: number
  readonly memoryBytes: number
  readonly remarks: readonly string[]
}

interface Checked {
  readonly data: RedisData
  readonly findings: Findings
  readonly large: ReadonlySet<number>
}

/**
 * Errors: those of `RedisData` and of the connection; E_TARGET, E_UNSUPPORTED before anything is written;
 * E_PARTIAL or E_INTERRUPTED after.
 */
export async function importFiles(options: ImportOptions): Promise<ImportResult> {
  const {link, signal, isOfCluster} = options
  const state = await link.state()
  requireSettled(state)
  using held = new DisposableStack()
  const files: RedisData[] = []
  for (const path of options.paths) files.push(held.adopt(await RedisData.open(path, signal), (file) => file.close()))
  const naming = {isOfCluster, databaseTags: state.databaseTags, spread: state.spread, expiredAt: Date.now()}
  const sizes = new KeySizes()
  const checked = await check(files, naming, sizes, options)
  const findings = checked.map((one) => one.findings)
  await requireDatabases(state, link, Math.max(...findings.map(({databases}) => databases.length)))
  await requireRoom(state, link, sizes.bytes)
  const kept = options.isDryRun ? {kept: 0, keptLibraries: 0, evicted: 0} : await write(checked, naming, options)
  const hasDatabases = state.members.some(({standalonePort}) => standalonePort)
  const remarks = [...new Set(findings.flatMap((one) => one.remarks(isOfCluster, hasDatabases)))]
  return {...kept, findings, remarks, bytes: sizeOf(files), memoryBytes: sizes.bytes.reduce((sum, one) => sum + one)}
}

function sizeOf(files: readonly RedisData[]): number {
  return files.reduce((sum, {size}) => sum + size, 0)
}

function progressOf(phase: 'check' | 'write', data: RedisData, all: readonly RedisData[], {onProgress}: ImportOptions) {
  const [before, total] = [sizeOf(all.slice(0, all.indexOf(data))), sizeOf(all)]
  return (share: number): undefined => void onProgress(phase, before + share * data.size, total)
}

async function check(
  files: RedisData[],
  naming: KeyOptions,
  sizes: KeySizes,
  options: ImportOptions,
): Promise<Checked[]> {
  const checked: Checked[] = []
  for (const data of files) {
    const afterStep = progressOf('check', data, files, options)
    const findings = await data.read({...naming, signal: options.signal, afterStep}, sizes)
    if (!options.skipsUnsupported) findings.refuseUnsupported(data.name)
    checked.push({data, findings, large: sizes.takeLarge()})
  }
  return checked
}

async function write(
  checked: readonly Checked[],
  naming: KeyOptions,
  options: ImportOptions,
): Promise<Pick<ImportResult, 'kept' | 'keptLibraries' | 'evicted'>> {
  const {link, signal, replaces} = options
  const files = checked.map(({data}) => data)
  const target = await ReplayTarget.connect([link.address], {access: link.access, signal})
  const senders: KeySender[] = []
  const total = (field: 'done' | 'kept'): number => senders.reduce((sum, sender) => sum + sender[field], 0)
  const evicted = await target.watchEvictions()
  try {
    const keptLibraries = await loadCatalog(checked, options)
    for (const {data, large, findings} of checked) {
      await target.claimTags(findings.tagUsers)
      const [sender, tell] = [
        new KeySender(target, importMode(replaces), large),
        progressOf('write', data, files, options),
      ]
      senders.push(sender)
      await data.read({...naming, signal, afterStep: (share) => tell(share) ?? sender.sendIfFull()}, sender)
      await sender.finish()
    }
    return {kept: total('kept'), keptLibraries, evicted: await evicted()}
  } catch (error) {
    await senders.at(-1)?.abandon()
    if (!(error instanceof KvError) || senders.length === 0) throw error
    const text = `${error.message.replace(/\.?$/, '.')} At least ${counted(total('done') - total('kept'), 'key')} had been written, each of them complete.`
    const cure = error.message.includes('OOM') ? 'Raise the limit with CONFIG SET maxmemory. ' : ''
    throw new KvError(
      signal.aborted ? 'E_INTERRUPTED' : 'E_PARTIAL',
      text,
      `${cure}Run the same command again for the rest.`,
    )
  } finally {
    await target.close()
  }
}

/**
 * Loads libraries and scripts before the keys, because only a node can check a library. Returns how many libraries
 * already existed.
 */
async function loadCatalog(
  checked: readonly Checked[],
  {link, replaces, skipsUnsupported}: ImportOptions,
): Promise<number> {
  const seen = new Set<string>()
  const isNew = (source: Buffer): boolean => seen.size < seen.add(source.toString('latin1')).size
  let kept = 0
  for (const {data, findings} of checked) {
    for (const source of findings.libraries.filter(isNew)) {
      await link.call(['FUNCTION', 'LOAD', ...(replaces ? ['REPLACE'] : []), source]).catch((error: unknown) => {
        if (!(error instanceof ReplyError && error.word === 'ERR')) throw error
        if (/Library '.*' already exists/.test(error.message)) kept++
        else findings.noteLibrary(source, error.message)
      })
    }
    if (!skipsUnsupported) findings.refuseUnsupported(data.name)
    for (const source of findings.scripts.filter(isNew)) await link.call(['SCRIPT', 'LOAD', source])
  }
  return kept
}
