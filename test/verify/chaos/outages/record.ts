/** Builds the tester's record of five nodes. n1 is the master of every bucket, n2 its replica, and n3 the leader. */
import type {Moment} from '../../../../src/verify/chaos/outages/moments.ts'

export const NOW_MS = 40_000
export const NODES = ['n1', 'n2', 'n3', 'n4', 'n5']
export const CALM: Moment = {
  ...{atMs: 0, running: NODES, starting: [], stopping: [], killed: [], paused: [], busy: [], full: [], throttled: []},
  ...{cut: [], delays: [], syncsAlways: false, leader: 'n3', voters: NODES, receivers: []},
  copiesOf: () => ['n1', 'n2'],
}

export function stopped(...names: string[]): Partial<Moment> {
  return {running: NODES.filter((name) => !names.includes(name))}
}

export function killed(...names: string[]): Partial<Moment> {
  return {...stopped(...names), killed: names}
}

export function cutOff(...names: string[]): Partial<Moment> {
  return {cut: names.flatMap((a) => NODES.filter((b) => !names.includes(b)).map((b) => [a, b] as const))}
}

/** Delays all links of the node. */
export function delayed(name: string, ms: number): Partial<Moment> {
  return {delays: NODES.flatMap((other) => (other === name ? [] : [[name, other, ms] as const]))}
}

/** Without a change, all is well again from then on. */
export function since(agoMs: number, change: Partial<Moment> = {}): Moment {
  return {...CALM, ...change, atMs: NOW_MS - agoMs}
}
