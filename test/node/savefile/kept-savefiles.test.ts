/**
 * No start, stop or SAVE destroys the only copy of anything: what the new savefile lacks stays, under a name of its
 * own, and somebody is told.
 *
 * @module-tag release
 */
import {copyFileSync, existsSync, readdirSync, readFileSync} from 'node:fs'
import {join} from 'node:path'
import {describe, expect, onTestFinished, test} from 'vitest'
import {moveBuckets} from '../../../src/cli/buckets/move.ts'
import {linkTo} from '../../../src/cli/connection/connect.ts'
import {SAVEFILES_KEPT_MAX} from '../../../src/constants.ts'
import {SILENT_LOG, type NodeLog} from '../../../src/node/log.ts'
import {nameOfKept, KeptSavefiles, SavedBuckets} from '../../../src/node/savefile/kept-savefiles.ts'
import {makeRecord} from '../../record/make.ts'
import {waitFor} from '../../support/wait.ts'
import {makeFolder} from '../folder.ts'
import {connectTo, fill, liveNode, nodeChild, type NodeChild} from '../live-node.ts'
import {saveRecords} from '../../savefile/make.ts'
import {HOST, untilAtRest} from '../../support/cluster.ts'

const KEYS = 300

interface Place {
  readonly dataDir: string
  readonly saveFile: string
  /** Else the node has a log, and needs no savefile. */
  readonly fsync: 'no'
}

function makePlace(): Place {
  const dataDir = makeFolder()
  return {dataDir, saveFile: join(dataDir, 'kv.save'), fsync: 'no'}
}

function savefiles({dataDir}: Pick<Place, 'dataDir'>): string[] {
  return readdirSync(dataDir).filter((name) => name.startsWith('kv.save'))
}

function keptOf(place: Pick<Place, 'dataDir'>): string[] {
  return savefiles(place).filter((name) => name.includes('.kept-'))
}

async function ended(node: NodeChild, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
  node.process.kill(signal)
  await node.exited
}

function warnings(): {readonly log: NodeLog; readonly said: {fields: object; message: string}[]} {
  const said: {fields: object; message: string}[] = []
  return {log: {...SILENT_LOG, warn: (fields, message) => void said.push({fields, message})}, said}
}

/** A node that was killed with all its keys, which are in a file only: by a stop before that, or by SAVE. */
async function crashed(place: Place, by: 'stop' | 'SAVE'): Promise<void> {
  const first = await nodeChild(place)
  await fill(await connectTo(first.port), KEYS)
  if (by === 'SAVE') expect(await (await connectTo(first.port)).call('SAVE')).toBe('+OK\r\n')
  await ended(first, by === 'SAVE' ? 'SIGKILL' : 'SIGTERM')
  const second = await nodeChild(place)
  expect(second.keys).toBe(KEYS)
  await ended(second, 'SIGKILL')
}

describe('after a crash', () => {
  test.each(['stop', 'SAVE'] as const)(
    'an orderly restart keeps what %s had saved, and it comes back',
    {timeout: 90_000},
    async (by) => {
      const place = makePlace()
      await crashed(place, by)
      await ended(await nodeChild(place), 'SIGTERM')
      const {log, said} = warnings()
      const node = await liveNode(place, log)
      const kept = keptOf(place)
      expect(kept).toHaveLength(1)
      const load = join(place.dataDir, kept[0]!)
      await ended(await nodeChild({join: [node.address], load: [load], acceptsLoss: true}), 'SIGTERM')
      const client = await connectTo(node)
      await waitFor('all keys are back', async () => (await client.call('DBSIZE')) === `:${KEYS}\r\n`)
      // The stop said so in its own log; whoever looks at the lost buckets now reads it, too.
      expect(said.map(({fields}) => fields)).toContainEqual(expect.objectContaining({kept: load}))
    },
  )

  test('who stops the node is told what to type', {timeout: 60_000}, async () => {
    const place = makePlace()
    await crashed(place, 'stop')
    const {log, said} = warnings()
    const node = await liveNode(place, log)
    await node.stop('in good order')
    const load = join(place.dataDir, keptOf(place)[0]!)
    const line = said.find(({fields}) => 'kept' in fields)!
    expect(line.fields).toMatchObject({kept: load, buckets: expect.any(Number) as number})
    expect(line.message).toContain(`--join ${HOST}:${node.address.port} --load ${load} --accept-loss`)
    expect(line.message).toContain(`kv log replay ${load} --to ${HOST}:${node.address.port}`)
  })

  test('keys that are rewritten do not replace those that were given up', {timeout: 60_000}, async () => {
    const place = makePlace()
    await crashed(place, 'stop')
    const node = await nodeChild({...place, acceptsLoss: true})
    await fill(await connectTo(node.port), KEYS, 'key:', 50)
    await ended(node, 'SIGTERM')
    const again = await nodeChild(place)
    expect(again.keys).toBe(KEYS)
    const [kept] = keptOf(place)
    expect(readFileSync(join(place.dataDir, kept!)).includes('v'.repeat(100))).toBe(true)
    // From now on one follows the other.
    await ended(again, 'SIGTERM')
    await ended(await nodeChild(place), 'SIGTERM')
    expect(keptOf(place)).toEqual([kept])
  })
})

test('starts, stops and saves in good order leave nothing more than before', {timeout: 60_000}, async () => {
  const place = makePlace()
  for (let life = 0; life < 3; life++) {
    const node = await nodeChild(place)
    const client = await connectTo(node.port)
    await fill(client, KEYS, `life${life}:`)
    for (let save = 0; save < 2; save++) {
      await client.call('DEL', `life${life}:${save}`)
      expect(await client.call('SAVE')).toBe('+OK\r\n')
    }
    if (life === 1) await client.call('FLUSHALL')
    await ended(node, 'SIGTERM')
    expect(savefiles(place)).toEqual(life === 0 ? ['kv.save'] : ['kv.save', 'kv.save.used'])
  }
})

test(
  'a backup that is put in place does not cost the newer data of the last life',
  {tags: ['ci'], timeout: 60_000},
  async () => {
    const place = makePlace()
    const backup = join(makeFolder(), 'backup')
    const first = await nodeChild(place)
    await fill(await connectTo(first.port), KEYS)
    await ended(first, 'SIGTERM')
    copyFileSync(place.saveFile, backup)
    const second = await nodeChild(place)
    await (await connectTo(second.port)).call('SET', 'newest', 'only here')
    await ended(second, 'SIGTERM')
    await ended(await nodeChild(place), 'SIGKILL')
    copyFileSync(backup, place.saveFile)
    expect((await nodeChild(place)).keys).toBe(KEYS)
    expect(readFileSync(join(place.dataDir, keptOf(place)[0]!)).includes('only here')).toBe(true)
  },
)

describe('older savefiles that are kept', () => {
  const nothing = new SavedBuckets()

  test('a file that is damaged or of somebody else is one of them', async () => {
    const place = makePlace()
    copyFileSync(new URL(import.meta.url), place.saveFile)
    const {log, said} = warnings()
    await new KeptSavefiles(
      log,
      () => 'host:1',
      () => false,
    ).beforeSave(place.saveFile, nothing)
    expect(keptOf(place)).toHaveLength(1)
    expect(said[0]!.message).toMatch(/damaged or not a kv savefile/)
  })

  test('are not more than so many, unless each has the only keys of a bucket', async () => {
    const place = makePlace()
    const {log, said} = warnings()
    const older = new KeptSavefiles(
      log,
      () => 'host:1',
      () => false,
    )
    const save = async (bucket: number, seq: number): Promise<void> => {
      await saveRecords(place.saveFile, [makeRecord({bucket, seq, key: `k${bucket}`, value: `v${seq}`})])
      await older.beforeSave(place.saveFile, nothing)
    }
    for (let bucket = 0; bucket <= SAVEFILES_KEPT_MAX; bucket++) await save(bucket, 1)
    expect(keptOf(place)).toHaveLength(SAVEFILES_KEPT_MAX + 1)
    expect(said.at(-1)!.message).toMatch(/review them/)
    const [first] = keptOf(place)
    await save(0, 2)
    expect(keptOf(place)).toHaveLength(SAVEFILES_KEPT_MAX + 1)
    expect(keptOf(place)).not.toContain(first)
    expect(said.slice(-2)).toMatchObject([
      {fields: {removed: join(place.dataDir, first!)}},
      {fields: {count: SAVEFILES_KEPT_MAX + 1}},
    ])
  })

  const PILE = SAVEFILES_KEPT_MAX + 3
  const emptied = (seq: number): SavedBuckets => {
    const buckets = new SavedBuckets()
    for (let bucket = 0; bucket < PILE - 1; bucket++) buckets.note(bucket, seq, false)
    return buckets
  }

  test.each([
    {what: 'other nodes serve them', isElsewhere: true, newest: nothing, left: SAVEFILES_KEPT_MAX},
    {what: 'clients deleted their keys', newest: emptied(8), left: SAVEFILES_KEPT_MAX},
    {what: 'they began again here', newest: emptied(0), left: PILE},
    {what: 'their loss was accepted', isElsewhere: true, hasRestarted: true, newest: emptied(8), left: PILE},
  ])('of a pile, $left stay if each has other buckets and $what', async (given) => {
    const {isElsewhere = false, hasRestarted = false, newest, left} = given
    const place = makePlace()
    const pile = Array.from({length: PILE - 1}, (_, i) => nameOfKept(place.saveFile, i))
    for (const [bucket, file] of [...pile, place.saveFile].entries())
      await saveRecords(file, [makeRecord({bucket, seq: 7, key: 'k', value: 'v'})])
    const older = new KeptSavefiles(
      SILENT_LOG,
      () => 'host:1',
      () => isElsewhere,
    )
    if (hasRestarted) older.restarted()
    await older.beforeSave(place.saveFile, newest)
    expect(keptOf(place)).toHaveLength(left)
    expect(pile.filter((file) => existsSync(file))).toEqual(pile.slice(PILE - left))
  })
})

test('saves between which buckets move away keep no more than so many', {tags: ['ci'], timeout: 60_000}, async () => {
  const place = {...makePlace(), fsync: 'everysec'} as const
  const node = await liveNode({...place, replicas: 0})
  const other = await liveNode({join: [node.address], dataDir: makeFolder()})
  const client = await connectTo(node)
  const link = linkTo({node: `${HOST}:${node.address.port}`})
  onTestFinished(() => link.close())
  await untilAtRest(client)
  const toId = (await link.state()).members.find(({port}) => port === other.address.port)!.id
  const own: number[] = []
  for (let i = 0; own.length < 2 * SAVEFILES_KEPT_MAX; i++) {
    if ((await client.call('SET', `k${i}`, 'v')) !== '+OK\r\n') continue
    own.push(Number((await client.call('CLUSTER', 'KEYSLOT', `k${i}`)).slice(1)))
  }
  const {signal} = new AbortController()
  for (const bucket of own) {
    expect(await client.call('SAVE')).toBe('+OK\r\n')
    await moveBuckets({link, buckets: [bucket], toId, timeoutMs: 10_000, signal, onProgress: () => undefined})
  }
  expect(keptOf(place)).toHaveLength(SAVEFILES_KEPT_MAX)
})
