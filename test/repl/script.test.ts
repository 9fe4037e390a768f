/**
 * The console without a terminal: `kv repl` in a pipe, on a real node.
 *
 * @module-tag release
 */
import {readdirSync, readFileSync, writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {beforeAll, expect, test} from 'vitest'
import {hasEscapes, kv, shell} from '../cli/kv-command.ts'
import {startKvChild} from '../support/kv.ts'
import {freePort} from '../support/ports.ts'
import {SAVED_FORMS, UNMARKED_FORMS} from '../support/saved-forms.ts'
import {needsPrograms} from '../support/programs.ts'
import {tempDir} from '../support/temp.ts'
import type {Finished} from '../support/child.ts'
import type {TestServer} from '../support/server.ts'

let server: TestServer
let node: string
beforeAll(async () => {
  server = await startKvChild()
  node = `127.0.0.1:${server.port}`
  return () => server.stop()
})

function script(text: string | Buffer, ...flags: readonly string[]): Promise<Finished> {
  return kv(['repl', '-n', node, ...flags], {input: text})
}

test('answers each line, without a prompt or an escape code', async () => {
  const {exit, stdout, stderr} = await script(
    'set s:a "1 2"\nget s:a\n\n# a remark\nhset s:m f v\nhgetall s:m\nget s:none\n',
  )
  expect([exit, stdout, stderr]).toEqual([0, 'OK\n1 2\n1\nf\nv\n\n', ''])
})

test('ends at the first line that fails; or goes on, and fails at the end', async () => {
  const text = 'set e:a x\nincr e:a\nset e:b y\n'
  const ended = await script(text)
  expect([ended.exit, ended.stdout]).toEqual([1, 'OK\n'])
  expect(ended.stderr).toMatch(/^kv: ERR value is not an integer.*\nThe script stopped at line 2\.\n$/)
  const kept = await script(text, '--keep-going')
  expect([kept.exit, kept.stdout]).toEqual([1, 'OK\nOK\n'])
})

test('`on` and `use` take the node ids that `kv node list` and the demo show', async () => {
  const id = (await script('cluster myid\n')).stdout.slice(0, 8)
  const {exit, stdout} = await script(`on ${id} echo one\nuse ${id}\necho two\n`)
  expect([exit, stdout]).toEqual([0, 'one\ntwo\n'])
})

test('--json gives one object a line, for errors too', async () => {
  const {exit, stdout} = await script('hset j:m a 1\nhgetall j:m\nincr j:m\nnonsense\n', '--json', '--keep-going')
  const lines = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as {reply?: unknown; node?: string; error?: {code: string; exitCode: number}})
  expect(lines[1]).toEqual({reply: {a: '1'}, node})
  expect(lines[2]!.error).toMatchObject({code: 'E_REPLY', exitCode: 1})
  expect(lines[3]!.error).toMatchObject({code: 'E_UNKNOWN_COMMAND'})
  expect([exit, lines.length]).toEqual([1, 4])
})

test('lists, sets and sorted sets; a command that waits holds up none behind it', async () => {
  const {exit, stdout, stderr} = await script(
    'rpush t:l a b\nblpop t:l 0\nblpop t:none 0.05\nbzpopmin t:z 0.05\nzadd t:z 1.5 ada\nzrange t:z 0 -1 withscores\nsadd t:s x\nsmembers t:s\nblpop t:s 0.05\n',
  )
  expect([exit, stdout]).toEqual([1, '2\nt:l\na\n\n\n1\nada\n1.5\n1\nx\n'])
  expect(stderr).toMatch(/^kv: WRONGTYPE /)
  const json = await script('zrange t:z 0 -1 withscores\nzpopmin t:z\n', '--json')
  expect(
    json.stdout
      .split('\n')
      .slice(0, 2)
      .map((line) => (JSON.parse(line) as {reply: unknown}).reply),
  ).toEqual([[['ada', 1.5]], ['ada', 1.5]])
})

test('knows the commands of kv, and asks its own node', async () => {
  const {exit, stdout} = await script('node list\nkv buckets list\n')
  expect(exit).toBe(0)
  expect(stdout).toMatch(/NODE +ADDRESS/)
  expect(stdout).toContain(node)
  expect(hasEscapes(stdout)).toBe(false)
})

test('output goes to a file or a program; jq gets JSON', async () => {
  const file = join(tempDir('repl').path, 'out')
  const text = `set o:a abc\nget o:a > ${file}\nget o:a >> ${file}\nhset o:m f v\nhgetall o:m | cat\nget o:a | tr a-c x-z\n`
  const {exit, stdout} = await script(text, '--allow-shell')
  expect([exit, stdout]).toEqual([0, 'OK\n1\nf\nv\nxyz\n'])
  expect(readFileSync(file, 'utf8')).toBe('abc\nabc\n')
  const failed = await script('get o:a | exit 3\nget o:a\n', '--allow-shell')
  expect([failed.exit, failed.stdout]).toEqual([1, ''])
  const nowhere = await script('get o:a > /nowhere/at/all\n', '--allow-shell')
  expect([nowhere.exit, nowhere.stderr]).toEqual([
    1,
    'kv: /nowhere/at/all cannot be written: no such file or directory (ENOENT).\nThe script stopped at line 1.\n',
  ])
})

test('without --allow-shell no line starts a program, writes a file or reads one', {tags: ['ci']}, async () => {
  const folder = tempDir('repl').path
  writeFileSync(`${folder}/read.lua`, 'return 1')
  const refused = [
    ...[`rpush n:l a | touch ${folder}/a`, `rpush n:l a > ${folder}/b`, `exact rpush n:l a >> ${folder}/c`],
    ...[`eval @${folder}/read.lua`, `exact eval @${folder}/read.lua`, `kv exec --eval=${folder}/read.lua`],
    ...[`backup ${folder}/d`, `./bin/kv export ${folder}/e`, `kv keys ${folder}/read.lua`, `log tail ${folder}`],
    ...[`bench --script ${folder}/read.lua`, `user set a --new-password-file ${folder}/read.lua`, 'context use x'],
    ...[`watch 1 node list --ca ${folder}/read.lua`, `node start --port 0 --data-dir ${folder}/f`],
  ]
  const {stdout, stderr} = await script([...refused, 'rpush n:l "|" >', 'lrange n:l 0 -1'].join('\n'), '--keep-going')
  expect(stderr.match(/with --allow-shell/g)).toHaveLength(refused.length)
  expect(stdout).toBe('2\n|\n>\n')
  expect(readdirSync(folder)).toEqual(['read.lua'])
})

test('exact gives a value without a line end', async () => {
  const file = join(tempDir('repl').path, 'photo')
  const {exit, stdout, stderr} = await script(
    `set x:a "\\x00\\xff"\nexact get x:a > ${file}\nexact strlen x:a\nexact\n`,
    '--allow-shell',
  )
  expect([exit, stdout, readFileSync(file)]).toEqual([1, 'OK\n2', Buffer.from([0, 0xff])])
  expect(stderr).toContain('exact wants a command')
})

test('jq gets a value that is JSON as it is, and any other as text', async () => {
  needsPrograms('jq')
  const text = [
    `set q:json '{"name": "ada"}'`,
    'get q:json | jq -r .name',
    'set q:id 9007199254740993',
    'get q:id | jq -r .',
    'hset q:map doc {"a":1}',
    'hgetall q:map | jq -r .doc',
  ]
  const {stdout} = await script(text.join('\n'), '--allow-shell')
  expect(stdout).toBe('OK\nada\nOK\n9007199254740993\n1\n{"a":1}\n')
})

test('dangerous commands want --yes', async () => {
  const refused = await script('flushall\n')
  expect([refused.exit, refused.stderr]).toEqual([
    1,
    'kv: FLUSHALL deletes every key of the cluster. Start `./bin/kv repl` with --yes to do it.\nThe script stopped at line 1.\n',
  ])
  const done = await script('set d:a 1\nflushall\ndbsize\n', '--yes')
  expect([done.exit, done.stdout]).toEqual([0, 'OK\nOK\n0\n'])
})

test('--yes holds for commands of kv, too', async () => {
  const alone = await startKvChild()
  const address = `127.0.0.1:${alone.port}`
  const stop = (...flags: readonly string[]): Promise<Finished> =>
    kv(['repl', '-n', address, ...flags], {input: `set k v\nnode stop ${address}\n`})
  expect(await stop()).toMatchObject({exit: 1, stderr: expect.stringContaining('--yes')})
  expect(await stop('--yes')).toMatchObject({exit: 0, stdout: expect.stringContaining('has stopped')})
  await alone.stop()
})

test('transactions are whole', async () => {
  const {exit, stdout} = await script('watch {t}a\nmulti\nincr {t}a\nincr {t}a\nexec\nget {t}a\n')
  expect([exit, stdout]).toEqual([0, 'OK\nOK\nQUEUED\nQUEUED\n1\n2\n2\n'])
  const given = await script('multi\nset {t}b 1\ndiscard\nget {t}b\nexec\n')
  expect([given.exit, given.stdout]).toEqual([1, 'OK\nQUEUED\nOK\n\n'])
})

test('a transaction with a line that cannot be sent runs none of its lines', async () => {
  const text = 'multi\nset {u}a 1\nsett {u}b 1\nset {u}c 1\nexec\nexists {u}a {u}c\n'
  expect(await script(text, '--keep-going')).toMatchObject({exit: 1, stdout: 'OK\nQUEUED\n0\n'})
})

test('bytes come through as they are, also those that are no text', async () => {
  const {stdout} = await script(String.raw`set b:a "\x00\xff\n"` + '\nstrlen b:a\n')
  expect(stdout).toBe('OK\n3\n')
  // A line that is not UTF-8 is an error in words, or a key of its own; never a crash.
  const {exit, stderr} = await script(
    Buffer.from([0x67, 0x65, 0x74, 0x20, 0xff, 0xfe, 0x0a, 0x01, 0x02, 0x0a]),
    '--keep-going',
  )
  expect(exit).toBe(1)
  expect(stderr).toContain('There is no command')
})

test.each(SAVED_FORMS)('a script in %s', async (_name, save) => {
  const {exit, stdout, stderr} = await script(save('set city "Zürich\ufffd"\r\nget city\r\n\r\n'))
  expect([exit, stdout, stderr]).toEqual([0, 'OK\nZürich\ufffd\n', ''])
})

test.each(UNMARKED_FORMS)('a script in %s is refused before its first line', async (_name, save) => {
  const {exit, stdout, stderr} = await script(save('set city Bern\r\n'), '--keep-going')
  expect([exit, stdout, stderr]).toEqual([2, '', expect.stringContaining('UTF-16 without a byte-order mark')])
})

test('lines may end with a carriage return alone, and the last one with nothing', async () => {
  expect(await script('set r:a 1\r\rset r:b "x"\rget r:a\r\nget r:b')).toMatchObject({
    exit: 0,
    stdout: 'OK\nOK\n1\nx\n',
  })
})

test('a line in a legacy code page is refused, not stored as something else', async () => {
  const text = Buffer.from('# Grüße\nset l:a 1\nset l:b "Z\xfcrich"\nset l:c 2\n', 'latin1')
  const ended = await script(text)
  expect([ended.exit, ended.stdout, ended.stderr]).toEqual([
    1,
    'OK\n',
    'kv: The script is not UTF-8 in line 3. Save it as UTF-8. Where you mean a byte, write an escape such as "\\xfc".\n',
  ])
  expect(await script(text, '--keep-going')).toMatchObject({exit: 1, stdout: 'OK\nOK\n'})
  expect((await script('exists l:b\n')).stdout).toBe('0\n')
})

test('unknown and unfinished lines say what to type', async () => {
  const {exit, stderr} = await script('gett a\nbuckets mvoe\nbuckets\nget "a', '--keep-going')
  expect(exit).toBe(1)
  expect(stderr.match(/failed at line \d/g)).toEqual([1, 2, 3, 4].map((line) => `failed at line ${line}`))
  expect(stderr.split('\n').filter((line) => !line.startsWith('The script'))).toEqual([
    'kv: There is no command "gett". Did you mean get?',
    'kv: There is no command "buckets mvoe". Did you mean buckets move?',
    expect.stringMatching(/^kv: There is no command "buckets"\. There are accept-loss, list/),
    'kv: The line ends within quotes.',
    '',
  ])
})

test('output reaches a slow reader, and a reader that stops early causes no error', async () => {
  const big = join(tempDir('repl').path, 'script')
  writeFileSync(big, `set l:a ${'x'.repeat(200_000)}\n${'get l:a\n'.repeat(50)}`)
  const slow = await shell(`./bin/kv repl -n ${node} < ${big} | (sleep 1; wc -c)`)
  expect(slow.stdout.trim()).toBe(String(3 + 50 * 200_001))
  const head = await shell(`./bin/kv repl -n ${node} < ${big} | head -1`)
  expect([head.stdout, head.stderr]).toEqual(['OK\n', ''])
})

test('a node that is not there, and a password that is wrong, are said at once', async () => {
  const port = await freePort()
  const nobody = await kv(['repl', '-n', `127.0.0.1:${port}`], {input: 'get a\n'})
  expect([nobody.exit, nobody.stdout]).toEqual([5, ''])
  expect(nobody.stderr).toContain(`127.0.0.1:${port}`)
  const locked = await startKvChild({password: 'secret'})
  const enter = (password: string): Promise<Finished> =>
    kv(['repl', '-n', `127.0.0.1:${locked.port}`], {input: 'set a 1\nnode list\n', env: {KV_PASSWORD: password}})
  expect(await enter('')).toMatchObject({exit: 1, stderr: expect.stringContaining('wants a password')})
  expect(await enter('x')).toMatchObject({exit: 1, stderr: expect.stringContaining('does not accept this password')})
  expect(await enter('secret')).toMatchObject({exit: 0, stdout: expect.stringMatching(/^OK\nNODE/)})
  await locked.stop()
})
