/** The demo's small search index. It is in database 1, so that database 0 stays empty for the visitor's own keys. */
import {Connection} from '../../client/connection/connection.ts'
import type {Address} from '../../base/address.ts'

const DATABASE = 1
const PLANETS = [
  ['Mercury', 0, 'small, rocky and cratered'],
  ['Venus', 0, 'rocky, under hot clouds'],
  ['Earth', 1, 'rocky, with oceans and clouds'],
  ['Mars', 2, 'red and rocky, with dust storms'],
  ['Neptune', 16, 'an ice giant with faint rings and a dark storm'],
] as const

export async function addDemoIndex(standalone: Address): Promise<void> {
  const connection = await Connection.connect(standalone)
  try {
    await connection.call(['SELECT', DATABASE])
    await connection.call('FT.CREATE planets PREFIX 1 planet: SCHEMA about TEXT moons NUMERIC'.split(' '))
    await Promise.all(
      PLANETS.map(([name, moons, about]) =>
        connection.call(['HSET', `planet:${name}`, 'about', about, 'moons', moons]),
      ),
    )
  } finally {
    connection.close()
  }
}

export function demoSearchLine(standalonePort: number): string {
  return `redis-cli -p ${standalonePort} -n ${DATABASE} FT.SEARCH planets 'storms @moons:[1 5]'`
}
