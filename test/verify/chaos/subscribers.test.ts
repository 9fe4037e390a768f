/** The tester's publishers and subscribers on a real node, which a further client disturbs. */
import {expect, onTestFinished, test} from 'vitest'
import {Prng} from '../../../src/base/prng.ts'
import {Subscribers} from '../../../src/verify/chaos/clients/subscribers.ts'
import {connectTo, liveNode, pipeline} from '../../node/live-node.ts'
import {waitFor} from '../../support/wait.ts'
import type {Complaint} from '../../../src/verify/chaos/outages/trouble.ts'

test('subscribers notice a closed connection, come back, and notice a foreign message', async () => {
  const node = await liveNode()
  const complaints: Complaint[] = []
  const events: string[] = []
  const subscribers = new Subscribers({
    ...{addresses: () => [node.address], prefix: '', rate: 2_000, random: new Prng(1), now: () => performance.now()},
    complain: (complaint) => complaints.push(complaint),
    event: (text) => events.push(text),
  })
  onTestFinished(() => subscribers.close())
  const other = await connectTo(node)
  const areAllThere = async (): Promise<boolean> =>
    (await pipeline(other, [['CLIENT', 'LIST']]))[0]!.match(/sub=1/g)?.length === 6
  expect(subscribers.check().result).toBe('missed')
  subscribers.start()
  await waitFor('messages arrive', async () => (await areAllThere()) && subscribers.check().result === 'ok')

  await pipeline(other, [['CLIENT', 'KILL', 'TYPE', 'pubsub']])
  await waitFor('all subscribe again', areAllThere)
  expect(complaints.filter(({kind}) => kind === 'closed')).toHaveLength(6)

  await pipeline(other, [
    ['PUBLISH', 'channel', 'foreign'],
    ['SPUBLISH', 'sharded', 'foreign'],
  ])
  await waitFor('all notice the message', () => events.length === 6)
  expect(subscribers.check()).toMatchObject({result: 'wrong', detail: expect.stringContaining('no client published')})
})
