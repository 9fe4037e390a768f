/** The CPU of a replicated write from a single client, which leaves the nodes nothing to batch. */
import {cpuSection, REPLICATED_SETUP, SET} from './table/cpu.ts'
import {printSections} from './table/table.ts'
import type {PartOptions} from './options.ts'

export function runLoneWriter(options: PartOptions): Promise<void> {
  const one = {name: 'SET with one replica, one client', command: SET, requests: 2_000, warmUpRounds: 10}
  return printSections([cpuSection({...REPLICATED_SETUP, clients: 1}, [one])], options)
}
