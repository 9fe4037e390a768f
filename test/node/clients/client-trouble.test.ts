/** What clients suffer is said in the log: at once, once, and with a cure. */
import {expect, test} from 'vitest'
import {ClientTrouble} from '../../../src/node/clients/client-trouble.ts'
import {SILENT_LOG} from '../../../src/node/log.ts'
import {Session} from '../../../src/core/execution/session/session.ts'

test('each trouble is said at once, with what to do, and not for each of thousands', () => {
  const said: [object, string][] = []
  const trouble = new ClientTrouble({...SILENT_LOG, warn: (...line) => void said.push(line)})
  const session = new Session(1, '10.0.0.1:5000', '10.0.0.2:7379', 0, true)
  for (let i = 0; i < 1000; i++) {
    trouble.tooSlow(session, 33_000_000)
    trouble.tooMany(100)
    trouble.notAccepted(Object.assign(new Error('accept EMFILE'), {code: 'EMFILE'}))
  }
  expect(said).toEqual([
    [
      {client: '10.0.0.1:5000', name: '', unreadBytes: 33_000_000},
      expect.stringContaining('CONFIG SET client-output-buffer-limit "normal <bytes> 0 0"'),
    ],
    [{maxClients: 100}, expect.stringContaining('--max-clients')],
    [{code: 'EMFILE'}, expect.stringContaining('ulimit -n')],
  ])
})
