/**
 * What `kv node start` makes of files, variables and flags, seen through --check-config.
 *
 * @module-tag scaled
 */
import {readdirSync} from 'node:fs'
import {describe, expect, test} from 'vitest'
import NodeStart from '../../../commands/node/start.ts'
import {passwordHash} from '../../../src/base/native/password-hash.ts'
import {withoutNodeVariables} from '../../../src/cli/config/variables.ts'
import {memoryLimit} from '../../../src/cli/node/start-values.ts'
import {Authority} from '../../support/certificates.ts'
import {SAVED_FORMS} from '../../support/saved-forms.ts'
import {everyNth} from '../../support/scale.ts'
import {folderWith, runHere} from './support.ts'
import type {ConfigReport} from '../../../src/cli/config/check-config.ts'

interface More {
  readonly files?: Readonly<Record<string, string | Buffer>>
  readonly flags?: readonly string[]
  readonly env?: Record<string, string>
}

interface Checked extends ConfigReport {
  /** Those that are not defaults. `@` is the folder of the file. */
  readonly given: Record<string, string>
  readonly origins: Record<string, string>
  /** The message and the hint. */
  readonly error: string | undefined
  readonly output: string
}

async function check(text: string | Buffer, {files, flags = [], env}: More = {}): Promise<Checked> {
  const folder = folderWith({'kv.conf': text, ...files})
  const before = readdirSync(folder, {recursive: true})
  const argv = ['--config', `${folder}/kv.conf`, '--check-config', '--json', ...flags]
  const {exit, stdout, stderr} = await runHere(NodeStart, argv, env)
  expect(readdirSync(folder, {recursive: true})).toEqual(before)
  const output = stdout.replaceAll(folder, '@') + stderr
  const {error, ...report} = JSON.parse(output) as ConfigReport & {error?: {message: string; hint?: string}}
  expect(exit).toBe(error ? 2 : 0)
  const set = report.values?.filter(({origin}) => origin !== 'default') ?? []
  return {
    ...report,
    given: Object.fromEntries(set.filter(({name}) => name !== 'config').map(({name, value}) => [name, value])),
    origins: Object.fromEntries(set.map(({name, origin}) => [name, origin])),
    error: error && `${error.message} ${error.hint ?? ''}`.trim(),
    output,
  }
}

const {cert, key, ca} = new Authority().node()
const TLS = `tls-cert-file ${cert}\ntls-key-file ${key}\ntls-ca-cert-file ${ca}\n`
const TLS_FLAGS = {'tls-cert': cert, 'tls-key': key, 'tls-ca': ca, 'tls-auth-clients': 'yes'}
const USUAL = {'standalone-port': '6379'}

describe('syntax', () => {
  test.each(everyNth(2, SAVED_FORMS))('%s, with CRLF and upper case', async (_, save) => {
    const {given} = await check(
      save("# it's a comment\r\n\r\n  MAXMEMORY\t1GB\r\nMaxmemory-Policy ALLKEYS-LRU\r\nzone 'zoné 1'"),
    )
    expect(given).toEqual({...USUAL, 'max-memory': '1GB', 'max-memory-policy': 'allkeys-lru', zone: 'zoné 1'})
  })

  test('a comment may be in any encoding, and quotes have escapes', async () => {
    const {given} = await check(Buffer.from('# Gr\xfc\xdfe\nzone "a\\x41\\"b"', 'latin1'))
    expect(given['zone']).toBe('aA"b')
  })

  test('includes are read in place, globs in order, and relative paths start from dir', async () => {
    const files = {'d/2.conf': 'timeout 2', 'd/1.conf': 'timeout 1\nmaxclients 1\nzone z', 'users.acl': ''}
    const text = 'aclfile users.acl\nzone y\ndir @\ninclude d/*.conf\ninclude none/*.conf\nmaxclients 5'
    const {given, origins} = await check(text, {files})
    expect(given).toMatchObject({'idle-timeout': '2', 'max-clients': '5', zone: 'z', 'acl-file': '@/users.acl'})
    expect(origins).toMatchObject({'idle-timeout': '@/d/2.conf line 1', 'max-clients': '@/kv.conf line 6'})
  })

  test.each(
    everyNth<[string, string]>(3, [
      ['\nmaxmemroy 1gb', '@/kv.conf line 2: unknown directive maxmemroy. Did you mean maxmemory?'],
      ['constructor x', 'line 1: unknown directive constructor.'],
      ['port=6379', 'line 1: this is not a directive. Write the name, a space and the value: port VALUE'],
      ['--port 6379', 'line 1: this is not a directive.'],
      ['config other.conf', 'line 1: unknown directive config.'],
      ['maxmemory 1gb # one', 'line 1: maxmemory takes one value, and has 3. A comment needs a line of its own.'],
      ['maxmemory', 'line 1: maxmemory takes one value, and has 0.'],
      ['maxmemory lots', 'not "lots" (--max-memory comes from @/kv.conf line 1).'],
      ['maxmemory-policy lru', '(--max-memory-policy comes from @/kv.conf line 1)'],
      ['port 99999', '(--standalone-port comes from @/kv.conf line 1)'],
      ['port 7379', '--port and --standalone-port are both 7379 (--standalone-port comes from @/kv.conf line 1).'],
      [
        'port 1\nstandalone-port 2',
        'line 1: port and standalone-port both set the standalone port. Add cluster-enabled',
      ],
      ['secret-file @/none', '(--secret-file comes from @/kv.conf line 1)'],
      ['voter-only maybe', 'line 1: voter-only must be yes or no.'],
      ['slowlog-max-len many', "line 1: slowlog-max-len: argument couldn't be parsed into an integer"],
      ['client-output-buffer-limit normal 0', 'line 1: client-output-buffer-limit: Wrong number of arguments'],
      ['\nuser a on\nuser b +nosuch', 'line 3: Error in ACL SETUSER modifier'],
      ['zone "a', 'line 1: a quote is not closed'],
      ['include @/none.conf', 'line 1: the included file @/none.conf cannot be read'],
      [
        'include @/a.conf',
        '@/a.conf line 1: this include makes a loop: @/kv.conf includes @/a.conf includes @/kv.conf.',
      ],
      ['include @/*.conf', 'makes a loop'],
      ['include /dev/zero', 'passes the limit of 4 MB'],
      ['cores 2\nsave-file @/s', '--save-file does not go with --cores'],
      ['bootstrap-expect 3\njoin 127.0.0.1:1', '--bootstrap-expect 3 would wait forever'],
      ['bootstrap-expect 1\nload @/a.conf', '--load does not go with --bootstrap-expect'],
    ]),
  )('%j is refused', async (text, error) => {
    expect((await check(text, {files: {'a.conf': 'include @/kv.conf'}})).error).toContain(error)
  })
})

describe("Redis' directives", () => {
  test.each(
    everyNth<[string, object]>(3, [
      ['port 6380', {'standalone-port': '6380'}],
      ['port 6380\ncluster-enabled yes\ncluster-port 0', {port: '6380'}],
      ['cluster-enabled yes\nstandalone-port 6379\nsentinel-port 26379', {...USUAL, 'sentinel-port': '26379'}],
      [`${TLS}port 0\ntls-port 6380`, {...TLS_FLAGS, 'standalone-port': '6380', 'tls-only': 'yes'}],
      [`${TLS}tls-port 6380`, {...TLS_FLAGS, ...USUAL, 'standalone-tls-port': '6380'}],
      [`${TLS}cluster-enabled yes\ntls-port 2\nport 1`, {...TLS_FLAGS, port: '1', 'tls-port': '2'}],
      ['bind 127.0.0.1 10.1.2.3 -192.0.2.1\nprotected-mode no', {...USUAL, host: '10.1.2.3,127.0.0.1'}],
      ['bind 127.0.0.1 *\nprotected-mode no', {...USUAL, host: '0.0.0.0'}],
      ['cluster-announce-ip 10.1.2.3\ncluster-announce-port 9', {...USUAL, announce: '10.1.2.3:9'}],
      ['dir @\nappendonly no\nsave 60 1', {...USUAL, 'data-dir': '@'}],
      ['dir @\nappendonly yes\nappendfsync always\nsave ""', {...USUAL, 'data-dir': '@', fsync: 'always'}],
      ['dir @\nappendonly yes\nappendfsync no', {...USUAL, 'data-dir': '@', fsync: 'everysec'}],
      ['appendonly no\nappendfsync everysec\nsave ""', {...USUAL, fsync: 'no'}],
      ['appendonly yes', {...USUAL, 'data-dir': process.cwd()}],
      ['loglevel notice\nunixsocket ""\nrequirepass ""', {...USUAL, 'log-level': 'info'}],
      [
        'join a:1 b:2\nno-watchdog\nvoter-only no',
        {...USUAL, join: 'a:1,b:2', 'no-watchdog': 'yes', 'voter-only': 'no'},
      ],
      ['latency-tracking-info-percentiles 50 99', {...USUAL, 'latency-tracking-info-percentiles': '50 99'}],
      ['user default on nopass sanitize-payload ~* &* +@all\nreplicaof no one', USUAL],
    ]),
  )('%j', async (text, given) => {
    expect(await check(text)).toEqual(expect.objectContaining({given, error: undefined}))
  })

  test('those without a meaning are listed once, and the surprising ones get a note', async () => {
    const {unused, notes} = await check(
      'bind 127.0.0.1\nsave 1 1\nsave 2 2\nhz 50\nloadmodule a.so\nsearch-workers 5\ndir @',
    )
    expect(unused).toEqual(['hz', 'loadmodule', 'save', 'search-workers'])
    expect(notes).toEqual([expect.stringContaining('line 5: kv loads no modules')])
  })

  test("Redis' data in dir is loaded once, and a folder that kv would take for its own is refused", async () => {
    const files = {'my.rdb': '', 'appendonlydir/a': ''}
    const text = 'bind 127.0.0.1\ndir @\ndbfilename my.rdb'
    expect((await check(text, {files})).notes).toEqual([expect.stringContaining('loads @/my.rdb')])
    expect((await check(`${text}\nappendonly yes`, {files})).notes[0]).toContain('loads @/appendonlydir')
    expect((await check(`${text}\nsave ""`, {files})).notes[0]).toContain('loads @/my.rdb')
    expect((await check(`${text}\nignore-dump`, {files})).notes).toEqual([])
    // A start that found Redis still on its port has left node.json, but no log.
    expect((await check(text, {files: {...files, 'node.json': ''}})).notes).toHaveLength(1)
    expect((await check(text, {files: {...files, 'node.json': '', 'log/a': ''}})).notes).toEqual([])
    expect((await check(text, {files: {'log/redis.log': ''}})).error).toContain('data-dir @/kv')
  })

  test.each(['join a:1', 'join a:1\nbootstrap-expect 2'])('a dump stops the start of a node with %j', async (more) => {
    const {error} = await check(`dir @\n${more}`, {files: {'dump.rdb': ''}})
    expect(error).toMatch(/^@\/dump.rdb has data, and a node that joins .* --ignore-dump/)
  })
})

describe('less protection than the file intends', () => {
  test.each([
    ['rename-command FLUSHALL other', 'line 1: rename-command: kv can remove a command, but not rename it'],
    ['rename-command CONFIG ""', 'kv itself needs CONFIG'],
    [
      `${TLS}port 0\ntls-port 1\nbind 127.0.0.1 *\nannounce 127.0.0.1\nrequirepass x\njoin a:1\nbootstrap-expect 1`,
      'does not protect the peer port',
    ],
    ['slaveof 10.0.0.1 6379', 'an empty master that accepts writes'],
    ['port 26379\nSENTINEL monitor m 10.0.0.1 6379 2', 'line 2: sentinel: this file is for Redis Sentinel'],
    ['bind 0.0.0.0', 'line 1: other machines could use the data without a password'],
    ['bind 0.0.0.0\naclfile @/empty', 'line 1: other machines could use the data without a password'],
    ['bind ::*', 'would accept IPv4 too'],
    ['bind *\nrequirepass x\njoin a:1', 'line 2: the password does not protect the peer port'],
    ['requirepass x\nuser default on nopass ~a* +@all', 'line 1: requirepass has no effect'],
    ['port 0\nunixsocket @/s', 'line 1: the file turns TCP off'],
    ['unixsocket @/s\nunixsocketgroup web', "the node's own group"],
    ['user a on\naclfile @/empty', 'cannot both define the users'],
    ['user a on "~a allkeys"', 'cannot contain spaces'],
    [`${TLS}tls-protocols TLSv1.3`, 'both TLS 1.2 and TLS 1.3'],
    [`${TLS}tls-ciphersuites TLS_AES_256_GCM_SHA384`, 'ciphers that this line excludes'],
    [`${TLS}tls-port 1\ntls-replication yes`, 'also accepts it from other nodes'],
    ['port 0\ntls-port 6379', '--tls-only needs a certificate'],
  ])('%j stops the start', async (text, error) => {
    expect((await check(text, {files: {empty: ''}})).error).toContain(error)
  })

  test.each([
    'replicaof 10.0.0.1 6379\njoin a:1',
    'bind *\nrequirepass x\njoin a:1\nsecret-file @/secret',
    'bind *\nuser default off\nuser admin on >x ~* +@all',
    'port 0\nunixsocket @/s\nrequirepass x',
    'rename-command FLUSHALL ""\nenable-debug-command local',
    'user default off\nuser app on >x ~* +@all -@dangerous',
    `${TLS}port 0\ntls-port 1\ntls-replication yes\ntls-protocols "TLSv1.2 TLSv1.3"`,
  ])('%j is safe', async (text) => {
    expect((await check(text, {files: {secret: 's'}})).error).toBeUndefined()
  })

  test.each(['', `${TLS}port 0\ntls-port 1\nannounce 127.0.0.1`])(
    'a single node with a password shuts its peer port: %#',
    async (more) => {
      const {notes} = await check(`bind *\nrequirepass x\ndir @\n${more}`)
      expect(notes).toEqual([expect.stringContaining('no other node can join')])
    },
  )

  test('a file without dir keeps its data, and the fence of a cutover is ignored', async () => {
    const {notes, given, values} = await check('bind 127.0.0.1\nmin-replicas-to-write 1000')
    expect(notes).toEqual([expect.stringContaining('the fence')])
    expect(values).toContainEqual({name: 'data-dir', value: `${process.cwd()}/kv-data-6379`, origin: 'default'})
    expect(given).not.toHaveProperty('min-replicas')
  })

  test.each([
    'requirepass hunter2\nmasterauth hunter2\nuser a on >hunter2 <hunter2',
    'requirepass hunter2 x',
    'requirepass "hunter2',
    'requirepass=hunter2',
    'requirepas hunter2',
    'hunter2',
    'rename-command CONFIG hunter2',
    `${TLS}tls-key-file-pass hunter2`,
    'user a on >hunter2 +nosuch',
  ])('%j shows no secret', async (text) => {
    const {output} = await check(text)
    for (const secret of ['hunter2', passwordHash('hunter2')]) expect(output).not.toContain(secret)
  })
})

describe('variables', () => {
  test('flags win over variables, and variables over the file', async () => {
    const env = {
      KV_ZONE: 'variable',
      KV_MAX_MEMORY: '2g\r',
      KV_VOTER_ONLY: 'false',
      KV_PASSWORD: 'p',
      KV_MAX_CLIENTS: '',
    }
    const text = 'zone file\nmaxmemory 1g\nmaxclients 7\nvoter-only yes\npassword-file @/none'
    const {given, origins} = await check(text, {env, flags: ['--zone', 'flag', '--sentinel-port', '1']})
    expect(given).toMatchObject({zone: 'flag', 'max-memory': '2g', 'max-clients': '7', 'voter-only': 'no'})
    expect(origins).toMatchObject({zone: '--zone', 'max-memory': 'KV_MAX_MEMORY', requirepass: 'KV_PASSWORD'})
  })

  test('--max-away wins over max-away-seconds in the file', async () => {
    expect((await check('max-away-seconds 7')).given).toMatchObject({'max-away': '7'})
    const {given} = await check('max-away-seconds 7', {flags: ['--max-away', '9s']})
    expect(given).toEqual({...USUAL, 'max-away': '9s'})
  })

  test('the variables that Kubernetes sets for services are ignored, and a misspelled one is pointed out', async () => {
    const link = 'tcp://10.0.0.1:7379'
    const env = {KV_PORT: link, KV_SENTINEL_PORT: link, KV_SERVICE_PORT: '1', KV_CERT: 'c', KV_DATADIR: 'd'}
    const {given, notes} = await check('bind 127.0.0.1\nfsync no', {env})
    expect(given).toEqual({...USUAL, host: '127.0.0.1', fsync: 'no'})
    expect(notes).toEqual(['KV_DATADIR has no effect. Did you mean KV_DATA_DIR?'])
  })

  test('a wrong value names its variable', async () => {
    expect((await check('', {env: {KV_PORT: 'x'}})).error).toContain('(--port comes from KV_PORT)')
    expect((await check('', {env: {KV_TLS_ONLY: 'x'}})).error).toBe('KV_TLS_ONLY must be yes or no.')
  })

  test('KV_CONFIG names the file, and the table cannot control a terminal', async () => {
    const folder = folderWith({c: 'data-dir "/a\\x1b[2J"'})
    const {stdout} = await runHere(NodeStart, ['--check-config'], {KV_CONFIG: `${folder}/c`})
    expect(stdout).toMatch(/^data-dir +"\/a\\x1b\[2J" +\S+ line 1$/m)
  })

  test('throw-away nodes do not inherit the configuration of a real one', () => {
    const env = {KV_JOIN: 'prod', KV_CONFIG: 'c', KV_PASSWORD: 'p', KV_DEBUG: '1', HOME: '/h'}
    expect(withoutNodeVariables(env)).toEqual({KV_DEBUG: '1', HOME: '/h'})
  })
})

test("sizes are Redis' or Kubernetes', or a share of the container's memory", () => {
  expect(['1g', '1gb', '1Gi', '60%'].map((text) => memoryLimit('max-memory', text, 1000))).toEqual([
    1e9,
    2 ** 30,
    2 ** 30,
    600,
  ])
  expect(() => memoryLimit('max-memory', '101%')).toThrow('more than all memory')
})
