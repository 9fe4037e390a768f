/**
 * Plays each step on Valkey, then on the subject, and waits until the subject has caught up. That includes what no
 * client sees yet and the next step may depend on: which clients are blocked, subscribed or gone, and the writes of a
 * client that has closed. A frame too many shows at once, or in a later step.
 */
import {sleep} from '../../support/wait.ts'
import {commonStart, mismatchOf, staleKeys, withoutRepeatedBroadcasts} from './compare.ts'
import {BRIEF_PREFIX, CHANNELS, TAGS} from './names.ts'
import {untilAtRest} from './reference.ts'
import {SIDE_DATABASE} from './routes.ts'
import {send, sendsOf, type Request, type Step} from './step.ts'
import {mismatchText, shortened, Transcript} from './transcript.ts'
import type {Received} from './allowed.ts'
import type {Cast} from './cast.ts'
import type {ClientInfo, Operator} from './operator.ts'
import type {Side} from './side.ts'

const LARGE_STEP_FACTOR = 4

export class Difference extends Error {
  /** The client that has seen the difference, or ''. */
  readonly client: string

  constructor(client: string, message: string) {
    super(message)
    this.client = client
  }
}

/** Something that the subject has not done yet. */
type Lag = readonly [client: string, text: string] | undefined

export class Player {
  readonly transcript = new Transcript()
  stepCount = 0
  readonly #cast: Cast
  readonly #reference: Side
  readonly #subject: Side
  readonly #patienceMs: number
  #isLargeStep = false
  /** The blocking requests that the subject is known to wait in. */
  readonly #blocking = new WeakSet<Request>()

  constructor(cast: Cast, reference: Side, subject: Side, patienceMs: number) {
    this.#cast = cast
    this.#reference = reference
    this.#subject = subject
    this.#patienceMs = patienceMs
  }

  /** Throws the first difference. */
  async play(step: Step): Promise<void> {
    const cast = this.#cast
    const before = cast.states
    this.#isLargeStep = step.isLarge ?? false
    this.transcript.step(++this.stepCount, step)
    this.#shareCaches(step)
    await this.#reference.perform(step)
    cast.states = await untilAtRest(this.#reference, step, cast.database)
    for (const [name, {frames}] of this.#reference.clients) this.transcript.received(name, frames)

    await this.#subject.perform(step)
    await this.#until(async () => {
      await this.#repeatAbortedTransaction(step)
      return this.#compareFrames(step, before)
    })
    this.#forgetFrames()
    await this.#untilWritten(step)
    await this.#untilSameStates(step, before)
  }

  async compareFinalData(): Promise<void> {
    const [reference, subject] = [this.#reference.operator, this.#subject.operator]
    for (const database of [this.#cast.database, SIDE_DATABASE]) {
      const keys = (await reference.keys(database)).filter((key) => !key.startsWith(BRIEF_PREFIX))
      const lag = compareLines(
        '',
        'the final data',
        await reference.data(database, keys),
        await subject.data(database, keys),
      )
      if (lag) throw new Difference(...lag)
      // The last brief keys may have yet to expire. KEYS is slow in the spread database, so DBSIZE comes first.
      await this.#until(async () => {
        if ((await subject.keyCount(database)) === keys.length) return undefined
        return compareLines('', 'the final list of keys', keys, await subject.keys(database))
      })
    }
  }

  async #until(look: () => Promise<Lag>): Promise<void> {
    const patienceMs = this.#patienceMs * (this.#isLargeStep ? LARGE_STEP_FACTOR : 1)
    const beganMs = performance.now()
    for (let lag; (lag = await look());) {
      const waitedMs = performance.now() - beganMs
      if (waitedMs > patienceMs) throw new Difference(lag[0], `after ${patienceMs / 1000} s, ${lag[1]}`)
      await sleep(Math.min(100, 1 + waitedMs / 10))
    }
  }

  #shareCaches(step: Step): void {
    for (const {client} of sendsOf(step)) {
      for (const {clients} of [this.#reference, this.#subject]) {
        const listener = clients.get(this.#cast.member(client).listener ?? '')
        if (listener) listener.cache = clients.get(client)!.cache
      }
    }
  }

  #compareFrames(step: Step, before: ReadonlyMap<string, ClientInfo>): Lag {
    const sent = sendsOf(step).flatMap(({requests}) => requests)
    let lag: Lag
    for (const [name, wanted] of this.#reference.clients) {
      const got = this.#subject.clients.get(name)!
      if (!got.isClosed && got.connection.socket.writableLength > 0) lag ??= [name, `${name} cannot finish writing`]
      if (!wanted.isReading) continue
      let received: Received = {wanted: wanted.frames, got: got.frames}
      const {getsBroadcasts} = this.#cast.member(name)
      if (getsBroadcasts) received = withoutRepeatedBroadcasts(received, wanted.invalidated)
      if (wanted.isClosed && !before.has(name)) received = commonStart(received)
      const mismatch = mismatchOf(
        received,
        {wanted: wanted.invalidated, got: got.invalidated},
        sent,
        this.#cast.allowances,
      )
      if (mismatch && (mismatch.got.length > 0 || got.isClosed))
        throw new Difference(name, mismatchText(name, mismatch))
      if (mismatch) lag ??= [name, mismatchText(name, mismatch)]
      const stale = staleKeys(wanted, got.cache).find((key) => wanted.cache.isOrdered || !this.#isReadInStep(key))
      if (stale !== undefined && !wanted.isClosed) lag ??= [name, `${name} still caches ${stale}`]
    }
    return lag
  }

  /** Such a key may be cached with its new value, if its invalidation has come before the read. */
  #isReadInStep(key: string): boolean {
    return [...this.#reference.clients.values()].some(({frames}) =>
      frames.some(({request}) => request?.words[0] === 'GET' && request.words[1] === key),
    )
  }

  #forgetFrames(): void {
    for (const [name, wanted] of this.#reference.clients) {
      if (!wanted.isReading) continue
      wanted.frames = []
      this.#subject.clients.get(name)!.frames = []
      if (wanted.isClosed) for (const side of [this.#reference, this.#subject]) side.clients.delete(name)
    }
  }

  /** Sends a transaction again, without WATCH, if only the subject has aborted it and may do so. */
  async #repeatAbortedTransaction(step: Step): Promise<void> {
    const [action] = sendsOf(step)
    const exec = action?.requests.at(-1)
    if (!action || !exec?.transaction || !this.#cast.allows('aborted-watch')) return
    const isAborted = (side: Side): boolean =>
      side.clients.get(action.client)!.frames.some(({request, text}) => request === exec && text.startsWith('nil'))
    if (!isAborted(this.#subject) || isAborted(this.#reference)) return
    const client = this.#subject.clients.get(action.client)!
    const queued = exec.transaction.map((request) => ({...request}))
    this.transcript.note(`${action.client} repeats its aborted transaction`)
    await this.#subject.perform(send(action.client, [...queued, {words: exec.words}], {delivery: 'whole'}))
    await this.#until(async () => client.waitsFor && [action.client, 'the repeated transaction has no reply'])
    client.frames = client.frames.filter(({request}) => request !== exec && !queued.includes(request!))
  }

  /** Waits for changes of keys that no reply confirms. */
  async #untilWritten(step: Step): Promise<void> {
    const {database} = this.#cast
    const sends = sendsOf(step)
    const words = sends.flatMap(({ending, requests}) => (ending ? requests.flatMap(({words}) => words) : []))
    const named = words.filter((word) => typeof word === 'string').filter((word) => /^(\{|own:)/.test(word))
    const keys = [...new Set([...named, ...(step.expiring ?? [])])]
    if (keys.length === 0) return
    const wanted = await this.#reference.operator.data(database, keys)
    await this.#until(async () =>
      compareLines(sends[0]!.client, 'the data', wanted, await this.#subject.operator.data(database, keys)),
    )
  }

  /** Waits only after a step that changes a state, so that other steps can meet a client in the middle of a move. */
  async #untilSameStates(step: Step, before: ReadonlyMap<string, ClientInfo>): Promise<void> {
    const {states, database} = this.#cast
    const waitOf = (name: string): Request => this.#reference.clients.get(name)!.waitsFor!
    // Each server reaches the output limit of a client that does not read at a step of its own.
    const isStalled = (name: string): boolean => this.#reference.clients.get(name)?.isReading === false
    const known = [...before].filter(([name]) => !isStalled(name))
    const gone = [...known.map(([name]) => name).filter((name) => !states.has(name)), ...(step.closing ?? [])]
    const blocked = [...states.keys()].filter((name) => this.#cast.has(name, 'b') && !this.#blocking.has(waitOf(name)))
    for (const name of blocked) this.#blocking.add(waitOf(name))
    const subscriptionsOf = (info?: ClientInfo): string => ['sub', 'psub', 'ssub'].map((of) => info?.[of] ?? 0).join()
    const hasOtherSubscriptions = known.some(
      ([name, info]) => subscriptionsOf(info) !== subscriptionsOf(states.get(name)),
    )
    if (gone.length + blocked.length === 0 && !hasOtherSubscriptions) return

    await this.#until(async () => {
      const listed = await this.#subject.operator.clients()
      const stays = gone.find((one) => listed.some(({name}) => name === one))
      if (stays !== undefined) return [stays, `CLIENT LIST still has ${stays}`]
      const runs = blocked.find((one) => !listed.some(({name, flags}) => name === one && flags!.includes('b')))
      return runs === undefined ? undefined : [runs, `CLIENT LIST does not show ${runs} as blocked`]
    })
    const wanted = await subscriberCounts(this.#reference.operator)
    const catchUp = async (operator: Operator): Promise<void> => {
      // These requests follow whatever the node has sent to the masters and to its peers.
      await operator.ask(['SELECT', database], ['EXISTS', ...TAGS], ['CLIENT', 'LIST'])
      await this.#until(async () => compareLines('', 'PUBSUB', wanted, await subscriberCounts(operator)))
    }
    await Promise.all(this.#subject.target.operators().map(catchUp))
  }
}

async function subscriberCounts(operator: Operator): Promise<string[]> {
  const questions = [['NUMSUB', ...CHANNELS], ['SHARDNUMSUB', ...CHANNELS], ['NUMPAT']]
  const replies = await operator.ask(...questions.map((words) => ['PUBSUB', ...words]))
  return replies.map((reply, i) => `${questions[i]![0]} ${String(reply)}`)
}

function compareLines(client: string, what: string, wanted: readonly string[], got: readonly string[]): Lag {
  const at = (wanted.length > got.length ? wanted : got).findIndex((_, i) => wanted[i] !== got[i])
  if (at === -1) return undefined
  const [one, other] = [wanted, got].map((lines) => shortened(lines[at] ?? 'nothing', 300))
  return [client, `${what} differs\n  wanted: ${one}\n  got:    ${other}`]
}
