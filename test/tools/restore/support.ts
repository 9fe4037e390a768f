/** Restores from the test's process, and a reading of whole clusters that does not use the restore's own checksum. */
import {restore, type RestoreOptions, type RestoreResult} from '../../../src/tools/restore/restore.ts'
import {Connection} from '../../../src/client/connection/connection.ts'
import {replyText, type Reply} from '../../../src/client/protocol/reply.ts'
import {withCluster, type AccessFlags} from '../../../src/cli/connection/connect.ts'
import {setFsync} from '../../../src/cli/cluster/fsync.ts'
import type {KvError} from '../../../src/errors.ts'

export function restoreInto(
  port: number,
  path: string,
  options: Partial<RestoreOptions> = {},
  access: AccessFlags = {},
): Promise<RestoreResult> {
  const defaults = {
    ...{acceptsLoss: false, allowsOpen: false, isDryRun: false, timeoutMs: 60_000},
    ...{signal: new AbortController().signal, onProgress: () => undefined},
  }
  return withCluster({node: `127.0.0.1:${port}`, ...access}, (link) =>
    restore({...defaults, setFsync, paths: [path], ...options, link}),
  )
}

/** Options with which a restore stops, as by Ctrl-C, when a node has answered its first write. */
export function interrupted(): Pick<RestoreOptions, 'signal' | 'onProgress'> {
  const abort = new AbortController()
  return {signal: abort.signal, onProgress: (phase) => void (phase === 'write' && abort.abort())}
}

export function failureOf(work: Promise<unknown>): Promise<string> {
  return work.then(
    () => 'none',
    ({code, message, hint}: KvError) => `${code} ${message} ${hint}`,
  )
}

/** Every stored key of the masters at these ports, with its value's digest and its expiry. */
export async function storedKeys(ports: readonly number[]): Promise<Map<string, string>> {
  const keys = new Map<string, string>()
  for (const port of ports) {
    const connection = await Connection.connect({host: '127.0.0.1', port}, {resp: 2})
    const describe = async (key: Buffer): Promise<void> => {
      const [digest, at] = await Promise.all([
        connection.call(['DEBUG', 'DIGEST-VALUE', key]),
        connection.call(['PEXPIRETIME', key]),
      ])
      keys.set(key.toString('latin1'), `${replyText((digest as Reply[])[0])} ${replyText(at)}`)
    }
    await connection
      .call(['KEYS', '*'])
      .then((names) => Promise.all((names as Buffer[]).map(describe)))
      .finally(() => connection.close())
  }
  return keys
}
