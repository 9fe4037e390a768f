/** The clients of one conversation on one of the two compared servers. A side performs steps, and judges nothing. */
import {setImmediate as nextTurn} from 'node:timers/promises'
import {connectionWithOwnAddress, encodeCommand, type Arg} from '../../support/raw-connection.ts'
import {sleep} from '../../support/wait.ts'
import {Client} from './client.ts'
import type {Random} from '../../support/random.ts'
import type {Operator} from './operator.ts'
import type {Action, Request, Send, Step, Word} from './step.ts'

export interface Target {
  /** New clients use these ports in turn. */
  readonly ports: readonly number[]
  readonly isValkey?: boolean
  /** One for each node that is not being restarted. */
  operators(): readonly Operator[]
}

export class Side {
  readonly clients = new Map<string, Client>()
  readonly target: Target
  readonly #cuts: Random | null
  #connectionCount = 0

  /** `cuts` is null for the reference, which gets each pipeline in one write: cuts must change no outcome. */
  constructor(target: Target, cuts: Random | null) {
    this.target = target
    this.#cuts = cuts
  }

  get operator(): Operator {
    return this.target.operators()[0]!
  }

  async perform({actions}: Step): Promise<void> {
    await Promise.all(actions.map((action) => this.#act(action)))
  }

  close(): void {
    for (const client of this.clients.values()) client.end('close')
  }

  async #act(action: Action): Promise<void> {
    const {ports} = this.target
    switch (action.kind) {
      case 'connect': {
        const connection = await connectionWithOwnAddress(ports[this.#connectionCount++ % ports.length]!)
        return void this.clients.set(action.client, new Client(connection))
      }
      case 'stop reading':
      case 'read again':
        return this.clients.get(action.client)!.setReading(action.kind === 'read again')
      case 'configure':
        return void (await this.operator.ask(['CONFIG', 'SET', action.setting, action.value]))
      case 'send':
        return this.#send(action)
    }
  }

  async #send({client: name, requests, delivery, keptBytes = 0, ending}: Send): Promise<void> {
    const client = this.clients.get(name)!
    const parts = ending === undefined ? [client.unsent] : []
    for (const request of requests) parts.push(await this.#encode(request))
    const all = Buffer.concat(parts)
    const bytes = all.subarray(0, all.length - keptBytes)
    client.unsent = all.subarray(bytes.length)
    client.expect(requests)
    const cuts = this.#cuts
    // Valkey 9.1.0 does not answer a request whose first part it has read together with a command that blocks.
    const wouldHang = this.target.isValkey && requests.slice(0, -1).some(({blocks}) => blocks)
    if (cuts === null || delivery === 'whole' || wouldHang) client.write(bytes)
    else {
      const isSlow = delivery === 'paced' || cuts.chance(0.3)
      for (const piece of delivery === 'paced' ? parts : cut(bytes, cuts)) {
        await (isSlow ? sleep(1) : nextTurn())
        client.write(piece)
      }
    }
    if (ending !== undefined) client.end(ending)
  }

  async #encode({words, raw}: Request): Promise<Buffer> {
    if (raw !== undefined) return Buffer.from(raw)
    const args: Arg[] = []
    for (const word of words) args.push(typeof word === 'object' ? await this.#resolve(word) : word)
    return encodeCommand(args)
  }

  async #resolve(word: Extract<Word, object>): Promise<string> {
    if ('addressOf' in word) return this.clients.get(word.addressOf)!.address
    const id =
      this.clients.get(word.idOf)!.id ?? (await this.operator.clients()).find(({name}) => name === word.idOf)?.['id']
    if (id === undefined) throw new Error(`CLIENT LIST lacks ${word.idOf}`)
    return id
  }
}

function cut(bytes: Buffer, random: Random): Buffer[] {
  const places = Array.from({length: random.pick([0, 0, 1, 2, 8])}, () => random.below(bytes.length))
  return [0, ...places.sort((a, b) => a - b)].map((from, i) => bytes.subarray(from, places[i]))
}
