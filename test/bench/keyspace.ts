/**
 * The keyspace alone: `node test/bench/keyspace.ts [keys] [folder of another checkout]`. CPU for each key of filling,
 * of finding and overwriting at random behind the look-ahead, and the bytes that a key takes. With another checkout
 * both take turns, each in a process of its own; medians.
 */
import {spawnSync} from 'node:child_process'
import {join} from 'node:path'
import {BucketStats} from '../../src/core/execution/stats/bucket-stats.ts'
import {Change} from '../../src/record/codec.ts'
import {OP_SET} from '../../src/record/op.ts'
import {median} from './processes.ts'
import type {LookAhead as LookAheadType} from '../../src/core/execution/look-ahead.ts'
import type {Keyspace as KeyspaceType} from '../../src/core/storage/keyspace/keyspace.ts'
import type {Request} from '../../src/resp/request.ts'

const VALUE_BYTES = 100
const BATCH = 16
const OPERATIONS = 1_000_000
const ROUNDS = 3
const FIGURES = ['fill', 'find', 'set'] as const

interface Figures {
  fill: number
  find: number
  set: number
  bytes: number
  pages: number
}

/** Requests for random keys, as the decoder leaves them. */
class Batch {
  readonly buf = Buffer.alloc(BATCH * 32)
  readonly requests: Request[] = []
  #state = 12345

  constructor() {
    for (let i = 0; i < BATCH; i++) {
      const request = {
        buf: this.buf,
        argc: 2,
        off: [0, i * 32],
        len: [0, 14],
        bucket: -1,
        hash: 0,
        tag: -1,
        isTagged: false,
      }
      this.requests.push(request)
      this.buf.write('key:', i * 32)
    }
  }

  name(i: number, key: number): void {
    let rest = key
    for (let at = i * 32 + 13; at >= i * 32 + 4; at--) {
      this.buf[at] = 48 + (rest % 10)
      rest = Math.floor(rest / 10)
    }
  }

  shuffle(keys: number): void {
    for (let i = 0; i < BATCH; i++) {
      this.#state = (Math.imul(this.#state, 1664525) + 1013904223) | 0
      this.name(i, Math.floor(((this.#state >>> 0) / 2 ** 32) * keys))
    }
  }
}

/** Nanoseconds of CPU for each of `count` operations. */
function cost(count: number, run: () => void): number {
  const start = process.cpuUsage()
  run()
  const {user, system} = process.cpuUsage(start)
  return ((user + system) * 1000) / count
}

async function measure(root: string, keys: number): Promise<Figures> {
  const {Keyspace} = (await import(join(root, 'src/core/storage/keyspace/keyspace.ts'))) as {
    Keyspace: typeof KeyspaceType
  }
  const {LookAhead} = (await import(join(root, 'src/core/execution/look-ahead.ts'))) as {
    LookAhead: typeof LookAheadType
  }
  const keyspace = new Keyspace(7, Date.now())
  const ahead = new LookAhead(keyspace, new BucketStats())
  const batch = new Batch()
  const change = new Change()
  change.op = OP_SET
  change.setValue(Buffer.alloc(VALUE_BYTES, 'v'), 0, VALUE_BYTES)
  const find = ({bucket, hash, buf, off, len}: Request): number => keyspace.find(bucket, hash, buf, off[1]!, len[1]!)
  const set = (request: Request): void => {
    const {bucket, hash, buf, off, len} = request
    const node = find(request)
    change.bucket = bucket
    change.hash = hash
    change.node = node
    change.setKey(buf, off[1]!, len[1]!)
    keyspace.types.apply(change)
  }
  const each = (count: number, act: (request: Request) => unknown, next: (i: number) => void): void => {
    for (let i = 0; i < count; i += BATCH) {
      next(i)
      ahead.warm(batch.requests, BATCH)
      for (const request of batch.requests) act(request)
    }
  }
  const fill = cost(keys, () =>
    each(keys, set, (from) => {
      for (let i = 0; i < BATCH; i++) batch.name(i, from + i)
    }),
  )
  each(OPERATIONS / 4, find, () => batch.shuffle(keys))
  const finds = cost(OPERATIONS, () => each(OPERATIONS, find, () => batch.shuffle(keys)))
  const sets = cost(OPERATIONS, () => each(OPERATIONS, set, () => batch.shuffle(keys)))
  const {usedBytes, pageBytes} = keyspace.memory.stats()
  return {fill, find: finds, set: sets, bytes: usedBytes / keys, pages: pageBytes / keys}
}

function measureApart(root: string, keys: number): Figures {
  const args = ['-c', '1', process.execPath, import.meta.filename, String(keys), root, 'child']
  return JSON.parse(spawnSync('taskset', args, {encoding: 'utf8'}).stdout) as Figures
}

const keys = Number(process.argv[2] ?? 1_000_000)
const here = join(import.meta.dirname, '../..')
if (process.argv[4] === 'child') console.log(JSON.stringify(await measure(process.argv[3]!, keys)))
else {
  const roots = [here, ...(process.argv[3] === undefined ? [] : [process.argv[3]])]
  const found = roots.map(() => [] as Figures[])
  for (let round = 0; round < ROUNDS; round++) roots.forEach((root, i) => found[i]!.push(measureApart(root, keys)))
  console.log(`${keys} keys of 14 + ${VALUE_BYTES} bytes; ns of CPU for each, bytes in blocks and in pages`)
  roots.forEach((root, i) => {
    const of = (pick: (figures: Figures) => number): string => median(found[i]!.map(pick)).toFixed(1).padStart(8)
    const times = FIGURES.map((name) => `${name} ${of((figures) => figures[name])}`).join('  ')
    console.log(`${times}  bytes ${of((figures) => figures.bytes)}  pages ${of((figures) => figures.pages)}  ${root}`)
  })
}
