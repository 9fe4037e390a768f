/** What a leader answers to a node that asks to be let in, before the leader's own judgement. */
import {expect, test} from 'vitest'
import {Membership, type MembershipContext} from '../../../../src/core/cluster/membership/membership.ts'
import {MESSAGE_JOIN} from '../../../../src/core/cluster/peer/message.ts'
import type {Link} from '../../../../src/core/cluster/peer/link.ts'

const MEMBER = {
  ...{id: 'ab'.repeat(20), incarnation: '0badcafe0badcafe', isVoterOnly: false},
  ...{host: 'h', port: 1, peerHost: 'h', peerPort: 2},
}

function answerOf(leadersCluster: string, askersCluster: string): unknown {
  const context = {
    map: () => ({clusterId: leadersCluster}),
    leader: () => ({join: () => ({status: 'wait'})}),
    now: () => 0,
  }
  let answer = ''
  const link = {sendLoose: (_: number, body: Buffer) => (answer = body.toString())}
  const asked = Buffer.from(JSON.stringify({member: MEMBER, clusterId: askersCluster}))
  new Membership(context as unknown as MembershipContext).receive(link as unknown as Link, MESSAGE_JOIN, asked)
  return (JSON.parse(answer) as {status: string}).status
}

test('a leader that has not applied its log yet, as after a power cut, takes nobody for a stranger', () => {
  expect([answerOf('', 'ours'), answerOf('ours', 'ours'), answerOf('ours', 'theirs')]).toEqual([
    'wait',
    'wait',
    'refused',
  ])
})
