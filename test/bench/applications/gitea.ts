/**
 * Gitea with its cache, its sessions and its queues in Redis. Each issue that programs/gitea-user.ts opens makes it
 * queue one mail, which arrives here. Unlike the queue of webhooks, that of mails has no guard against running twice.
 */
import {once} from 'node:events'
import {appendFileSync, writeFileSync} from 'node:fs'
import {createServer, type AddressInfo, type Socket} from 'node:net'
import {join} from 'node:path'
import {createInterface} from 'node:readline'
import {run} from '../../support/child.ts'
import {APPLICATION_TOOLS} from '../../support/paths.ts'
import {freePort} from '../../support/ports.ts'
import {HOST, MASTER_NAME} from './deployment.ts'
import type {Programs, Site} from './subject.ts'

const PASSWORD = 'only-for-this-test'
/** A request costs Gitea much more CPU than a call costs the other applications. */
const PAUSE_MS = 100

export async function prepareGitea(site: Site): Promise<Programs> {
  const mail = createServer((socket) => receiveMail(socket, join(site.folder, 'done'))).unref()
  await once(mail.listen(0, HOST), 'listening')
  const port = await freePort()
  const file = join(site.folder, 'app.ini')
  writeFileSync(file, configuration(site, port, (mail.address() as AddressInfo).port))
  const program = join(APPLICATION_TOOLS, 'gitea')
  const flags = ['--work-path', site.folder, '--config', file]
  const gitea = async (...words: string[]): Promise<string> => {
    const {exit, stdout, stderr} = await run(program, [...flags, ...words], {timeoutMs: 120_000})
    if (exit !== 0) throw new Error(`gitea ${words[0]}: ${stdout}${stderr}`)
    return stdout
  }
  await gitea('migrate')
  for (const name of ['author', 'reader']) {
    const login = ['--username', name, '--password', PASSWORD, '--email', `${name}@example.com`]
    await gitea('admin', 'user', 'create', ...login, '--must-change-password=false')
  }
  return {
    producer: [process.execPath, 'gitea-user.ts', `http://${HOST}:${port}`, PASSWORD],
    worker: [program, ...flags, 'web'],
    env: {PAUSE_MS: `${PAUSE_MS}`},
    close: () => void mail.close(),
  }
}

function configuration({entrance, database}: Site, port: number, mailPort: number): string {
  const url =
    'port' in entrance
      ? `redis://${HOST}:${entrance.port}/${database}`
      : `redis+sentinel://${entrance.sentinels.map((one) => `${HOST}:${one}`).join()}/${database}?mastername=${MASTER_NAME}`
  const sections = {
    server: {
      HTTP_ADDR: HOST,
      HTTP_PORT: port,
      ROOT_URL: `http://${HOST}:${port}/`,
      DISABLE_SSH: true,
      OFFLINE_MODE: true,
    },
    database: {DB_TYPE: 'sqlite3', SQLITE_JOURNAL_MODE: 'WAL', SQLITE_TIMEOUT: 30_000},
    security: {INSTALL_LOCK: true},
    log: {LEVEL: 'Warn'},
    indexer: {ISSUE_INDEXER_TYPE: 'db'},
    'cron.update_checker': {ENABLED: false},
    service: {ENABLE_NOTIFY_MAIL: true},
    mailer: {ENABLED: true, PROTOCOL: 'smtp', SMTP_ADDR: HOST, SMTP_PORT: mailPort, FROM: 'gitea@example.com'},
    cache: {ADAPTER: 'redis', HOST: url},
    session: {PROVIDER: 'redis', PROVIDER_CONFIG: url},
    queue: {TYPE: 'redis', CONN_STR: url},
  }
  const lines = Object.entries(sections).flatMap(([name, settings]) => [
    `[${name}]`,
    ...Object.entries(settings).map(([key, value]) => `${key} = ${String(value)}`),
  ])
  // Containers often run tests as root.
  return [...(process.getuid?.() === 0 ? ['I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true'] : []), ...lines, ''].join('\n')
}

/** Just enough SMTP. Notes the number in each subject. */
function receiveMail(socket: Socket, journal: string): void {
  let isInMessage = false
  socket.write('220 ready\r\n')
  const lines = createInterface({input: socket, crlfDelay: Infinity}).on('error', () => undefined)
  lines.on('line', (line) => {
    const job = /^Subject: .*job-(\d+)/.exec(line)?.[1]
    if (job !== undefined) appendFileSync(journal, `${job}\n`)
    if (isInMessage && line !== '.') return
    isInMessage = line === 'DATA'
    if (line === 'QUIT') socket.end('221 bye\r\n')
    else socket.write(isInMessage ? '354 go on\r\n' : '250 ok\r\n')
  })
}
