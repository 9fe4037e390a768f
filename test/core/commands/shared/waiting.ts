/** Clients that wait for a key to have something for them. */
import {expect} from 'vitest'
import {WAITING} from '../../../../src/core/execution/context.ts'
import {ReplyWriter} from '../../../../src/resp/reply-writer.ts'
import {parseReply} from '../../../support/resp-split.ts'
import {plain} from '../../support.ts'
import type {Argument, Client, Plain, TestEngine} from '../../support.ts'

/** The answer that this client was given since it was last asked for; undefined: it waits. */
export function answer(subject: TestEngine, client: Client): Plain | undefined {
  subject.engine.work(1000)
  const write = subject.host.answers.get(client.session)
  if (!write) return undefined
  subject.host.answers.delete(client.session)
  const out = new ReplyWriter()
  out.proto = client.session.proto
  write(out)
  return plain(parseReply(Buffer.from(out.buf.subarray(0, out.pos))))
}

/** A client that waits with this command. */
export function waiting(subject: TestEngine, ...command: Argument[]): Client {
  const client = subject.connect()
  expect(client.send(...command).verdict).toBe(WAITING)
  return client
}
