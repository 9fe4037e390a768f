import {expect, test} from 'vitest'
import {DELIVERY_MS, SKIPPED_MS, MessageChecker} from '../../../src/verify/checker/messages.ts'

test.each([
  ['0:1 1:1 0:2', []],
  ['1:2 0:1', []],
  ['0:1 0:2 0:1', ['message 0:1 arrived twice']],
  ['0:2 0:1', ['message 0:1 arrived after 0:2']],
  ...['0:3', '0:0', '2:1', '3:1', 'x'].map((text): [string, string[]] => [
    text,
    [`no client published "${text}" there`],
  ]),
])('a subscriber receives %s', (texts, problems) => {
  const checker = new MessageChecker<null>()
  const publishers = ['a', 'a', 'b'].map((channel) => checker.addPublisher(channel, null))
  for (const publisher of [...publishers, ...publishers]) checker.send(publisher, 0)
  const subscription = checker.subscribe('a', null)
  expect(texts.split(' ').flatMap((text) => checker.receive(subscription, text) ?? [])).toEqual(problems)
})

test('a subscription that skips an acknowledged message must end', () => {
  const checker = new MessageChecker<string>()
  const [silent, closed, whole] = ['silent', 'closed', 'whole'].map((name) => checker.subscribe('a', name))
  const publisher = checker.addPublisher('a', '')
  checker.abandon([1, 2, 3, 4].map(() => checker.send(publisher, 0))[2]!)
  for (const one of [silent!, closed!, whole!]) {
    checker.confirm(one)
    for (const text of one === whole ? ['0:1', '0:2', '0:4'] : ['0:1', '0:4']) checker.receive(one, text)
  }
  expect(checker.takeSkips(0)).toEqual([])
  checker.unsubscribe(closed!)
  expect(checker.takeSkips(SKIPPED_MS)).toEqual([['0:2', silent]])
})

test('an acknowledged message is owed to the subscribers that were there before it and have stayed', () => {
  const checker = new MessageChecker<string>()
  const [served, deaf, gone, late] = ['served', 'deaf', 'gone', 'late'].map((name) => checker.subscribe('a', name))
  for (const one of [served!, deaf!, gone!, checker.subscribe('b', 'elsewhere')]) checker.confirm(one)
  const publisher = checker.addPublisher('a', '')
  checker.abandon(checker.send(publisher, 0))
  const message = checker.send(publisher, 0)
  checker.confirm(late!)
  checker.receive(served!, message.text)
  checker.acknowledge(message, 1)
  checker.unsubscribe(gone!)
  expect(checker.takeMissed(DELIVERY_MS)).toEqual([])
  expect(checker.takeMissed(DELIVERY_MS + 1)).toEqual([[message, deaf]])
  expect(checker.takeMissed(DELIVERY_MS + 1)).toEqual([])
})
