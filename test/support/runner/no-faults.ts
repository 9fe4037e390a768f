/**
 * A node that contains a fault goes on, so a test might not notice. Every node that a test starts names its faults in a
 * file, and they fail the test.
 */
import {existsSync, readFileSync, rmSync} from 'node:fs'
import {tmpdir} from 'node:os'
import {join} from 'node:path'
import {afterAll, afterEach} from 'vitest'

const path = (process.env['KV_FAULT_LOG'] = join(tmpdir(), `faults-${process.pid}`))

function requireNone(): void {
  if (!existsSync(path)) return
  const text = readFileSync(path, 'utf8')
  rmSync(path)
  throw new Error(`a node has had a fault:\n${text}`)
}

afterEach(requireNone)
afterAll(requireNone)
