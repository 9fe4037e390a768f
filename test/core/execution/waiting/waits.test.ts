/** The two ways to answer later. */
import {expect, test, vi} from 'vitest'
import {OK, okUnless} from '../../../../src/core/execution/waiting/waits.ts'
import {Stage} from '../../server-support.ts'

test('a deferred reply is sent once, and not to a client that has left', () => {
  const stage = new Stage()
  const [client, gone] = [stage.connect(), stage.connect()]
  const {waits} = stage.engine
  const [reply, lateReply] = [waits.defer(client.session), waits.defer(gone.session)]
  stage.disconnect(gone)
  reply(OK)
  reply(okUnless('ERR again'))
  lateReply(OK)
  expect([client.replies(), stage.asked]).toEqual([['OK'], ['complete 1']])
})

test("a reply that is due during another client's request waits for the end of that request", () => {
  const stage = new Stage()
  const [waiter, other] = [stage.connect(), stage.connect()]
  const reply = stage.engine.waits.defer(waiter.session)
  vi.spyOn(stage, 'save').mockImplementation(() => {
    reply(OK)
    return null
  })
  expect([other.call('BGSAVE'), stage.asked]).toEqual(['Background saving started', []])
  stage.engine.work(1)
  expect(waiter.replies()).toEqual(['OK'])
})

test('each wait is looked at with its own pace, until its client leaves', () => {
  const stage = new Stage()
  const client = stage.connect()
  const {waits} = stage.engine
  const looks = {tick: 0, work: 0, turn: 0}
  for (const pace of ['tick', 'work', 'turn'] as const) {
    const look = (): null => {
      looks[pace]++
      return null
    }
    waits.add(client.session, {look}, pace)
  }
  stage.pass(100)
  stage.engine.work(1)
  expect(looks).toEqual({tick: 1, work: 2, turn: 0})
  waits.look('turn')
  stage.disconnect(client)
  expect([looks.turn, waits.count]).toEqual([1, 0])
})
