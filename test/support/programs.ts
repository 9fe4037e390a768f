/**
 * Programs that only some tests need. Where one is missing these tests are left out, and the end of the run says which
 * program brings them back (left-out.ts); with KV_TESTS_ALL=1 they fail instead.
 *
 * `startChild`, `startRedis` and `onScreen` ask by themselves. A test asks on its own where a shell line or a library
 * needs something; a hook that starts a server for a whole file is written `beforeAllWith`.
 */
import {execFileSync} from 'node:child_process'
import {accessSync, constants, existsSync} from 'node:fs'
import {delimiter, join} from 'node:path'
import {beforeAll, beforeEach, TestRunner} from 'vitest'
import {APPLICATION_TOOLS, CACHED_VALKEY} from './paths.ts'
import {NEEDS} from './runner/left-out.ts'

/** Debian's file. Only root may read it, so .ci/run makes a copy. */
export const STOCK_REDIS_CONF = process.env['KV_TESTS_REDIS_CONF'] ?? '/etc/redis/redis.conf'

/** What is no program on the path, and how one sees whether it is there. */
const LIBRARIES: Readonly<Record<string, () => boolean>> = {
  'python3-redis': () => imports('redis'),
  'python3-yaml': () => imports('yaml'),
  'python3-celery': () => imports('celery'),
  'python3-rq': () => imports('rq'),
  'python3-django-redis': () => imports('django_redis'),
  'php-illuminate-cache': () => existsSync('/usr/share/php/Illuminate/Cache/autoload.php'),
  'php-illuminate-queue': () => existsSync('/usr/share/php/Illuminate/Queue/autoload.php'),
  'php-illuminate-redis': () => existsSync('/usr/share/php/Illuminate/Redis/autoload.php'),
  'php-predis': () => existsSync('/usr/share/php/Predis/Autoloader.php') && hasProgram('php'),
  'ruby-redis': () => succeeds('ruby', '-e', 'require "redis"'),
  'php-redis': () => succeeds('php', '--ri', 'redis'),
  'the oldest Node.js, in KV_TESTS_OLDEST_NODE': () => existsSync(process.env['KV_TESTS_OLDEST_NODE'] ?? ''),
  'the stock redis.conf': () => succeeds('test', '-r', STOCK_REDIS_CONF),
  'the tools of .ci/application-tools': () => existsSync(APPLICATION_TOOLS),
  'the Valkey of .ci/valkey': () => Boolean(process.env['VALKEY_SERVER']) || existsSync(CACHED_VALKEY),
  Linux: () => process.platform === 'linux',
  'libhiredis-dev': () => existsSync('/usr/include/hiredis/hiredis.h') && hasProgram('gcc'),
}

const known = new Map<string, boolean>()

/** Whether it is installed; throws if it is not, where nothing may be left out. */
export function hasProgram(name: string): boolean {
  const isThere = known.get(name) ?? (LIBRARIES[name] ?? (() => isOnPath(name)))()
  known.set(name, isThere)
  if (!isThere && process.env['KV_TESTS_ALL']) throw new Error(`${name} is not installed, and KV_TESTS_ALL is set`)
  return isThere
}

/** In a test, or in `beforeEach`: leaves the test out if one of these is missing. */
export function needsPrograms(...names: readonly string[]): void {
  const missing = names.filter((name) => !hasProgram(name))
  if (missing.length === 0) return
  const current = TestRunner.getCurrentTest()
  if (!current) throw new Error(`not installed: ${missing.join(', ')}`)
  current.context.skip(NEEDS + missing.join(', '))
}

/** `beforeAll` for a file, or a suite, whose tests all need these programs. */
export function beforeAllWith(names: readonly string[], prepare: () => Promise<void>): void {
  beforeEach(() => needsPrograms(...names))
  if (names.every(hasProgram)) beforeAll(prepare)
}

function isOnPath(name: string): boolean {
  return (process.env['PATH'] ?? '').split(delimiter).some((folder) => {
    try {
      accessSync(join(folder, name), constants.X_OK)
      return true
    } catch {
      return false
    }
  })
}

function imports(module: string): boolean {
  return succeeds('/usr/bin/python3', '-c', `import ${module}`)
}

function succeeds(program: string, ...args: string[]): boolean {
  try {
    execFileSync(program, args, {stdio: 'ignore'})
    return true
  } catch {
    return false
  }
}
