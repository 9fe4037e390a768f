/**
 * A cluster is stopped whole, node by node: the last one has everything in its savefile, and its cluster begins again
 * from there. The others come back to it, whoever is started first.
 *
 * @module-tag release
 */
import {expect, test} from 'vitest'
import {Catalog} from '../../../src/core/cluster/map/catalog.ts'
import {keepWishes} from '../../../src/node/cluster/cluster-facts.ts'
import {freePort} from '../../support/ports.ts'
import {makeFolder} from '../folder.ts'
import {connectTo, countKeys, fill, nodeChild, type NodeChild} from '../live-node.ts'
import {HOST, untilAtRest, isWholeWith} from '../../support/cluster.ts'

const KEYS = 500

/** Each node's flags at every start, by the ports of all; and who is started when: 2 is the one that stopped last. */
test.each([
  {what: 'told of nobody, the last one started last', isTold: false, order: [0, 1, 2]},
  {what: 'all told of the first two, the last one started first', isTold: true, order: [2, 0, 1]},
])('$what', {timeout: 240_000}, async ({isTold, order}) => {
  const ports = [await freePort(), await freePort(), await freePort()]
  const places = ports.map((port) => {
    const dataDir = makeFolder()
    return {port, dataDir, saveFile: `${dataDir}/kv.save`}
  })
  const first = await nodeChild({...places[0], replicas: 2})
  await fill(await connectTo(first.port), KEYS)
  const join = [{host: HOST, port: ports[0]!}]
  const nodes = [first, await nodeChild({...places[1], join}), await nodeChild({...places[2], join})]
  await untilWhole(ports[0]!)
  for (const node of nodes) await stopped(node)
  const told = isTold ? {join: ports.slice(0, 2).map((port) => ({host: HOST, port}))} : {}
  await Promise.all(order.map((index) => nodeChild({...places[index], ...told})))
  await untilWhole(ports[0]!)
  expect(await countKeys(await Promise.all(ports.map(connectTo)))).toBe(KEYS)
})

test('a stop in good order does not fail because the number of copies cannot be kept', async () => {
  const wishes = {replicas: 2, wantsPassword: true, catalog: new Catalog(), fsync: 'no'} as const
  await expect(keepWishes(() => Promise.reject(new Error('the disk is full')), wishes, [])).resolves.toBeUndefined()
})

async function stopped(node: NodeChild): Promise<void> {
  node.process.kill('SIGTERM')
  expect(await node.exited).toBe(0)
}

function untilWhole(port: number): Promise<void> {
  // As many copies as the first cluster had, though nobody was told again.
  return untilAtRest(port, (state) => isWholeWith(3)(state) && state.wantedCopies === 3)
}
