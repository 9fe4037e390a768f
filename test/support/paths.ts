/** Where things are, for tests and for what runs before them. */
import {homedir} from 'node:os'
import {join} from 'node:path'
import {fileURLToPath} from 'node:url'

export const REPO_ROOT = fileURLToPath(new URL('../..', import.meta.url))

const CACHE = process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache')

/** Where .ci/application-tools installs Gitea and valkey-glide. */
export const APPLICATION_TOOLS = join(CACHE, 'kv-application-tools')

/** Where .ci/valkey installs Valkey. */
export const CACHED_VALKEY = join(CACHE, 'kv-valkey-9.1/bin/valkey-server')

/** Public test data that stays outside the project. Its tests are skipped where this folder is missing. */
export const OUTSIDE_DATA = process.env['KV_TESTS_DATA'] ?? join(REPO_ROOT, '../shared')
