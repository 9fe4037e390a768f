/** The flags of `kv chaos`, and the command line that repeats them. */
import {selfCommand, shellQuote} from '../../tools/text/shell-quote.ts'
import type {FsyncMode} from '../../base/fsync-mode.ts'
import type {AccessFlags} from '../../cli/connection/connect.ts'

export interface ChaosFlags extends AccessFlags {
  readonly hours?: string | undefined
  readonly minutes?: string | undefined
  readonly seconds?: string | undefined
  /** The tester chooses `nodes`, `keys`, `clients` and `rate` if they are not given. */
  readonly nodes?: number | undefined
  readonly replicas: number
  readonly 'log-node': boolean
  readonly standalone?: boolean
  readonly spread?: boolean
  readonly proxy?: boolean
  readonly fsync?: FsyncMode | undefined
  readonly keys?: string | undefined
  readonly work?: string | undefined
  readonly clients?: number | undefined
  readonly rate?: string | undefined
  readonly 'value-size': string
  readonly long?: boolean
  readonly faults: string
  readonly every: string
  readonly seed?: number | undefined
  readonly report: string
  readonly driver: 'kv' | 'sim' | 'redis'
  readonly server?: string | undefined
  readonly attach?: string | undefined
  readonly 'on-fault'?: string | undefined
  readonly seeds?: number | undefined
  readonly 'seed-seconds': number
  readonly plants: readonly string[]
  readonly 'keep-going': boolean
  readonly 'pause-after'?: string | undefined
  readonly yes: boolean
}

const REPEATED: readonly (keyof ChaosFlags)[] = [
  ...([
    'driver',
    'server',
    'attach',
    'on-fault',
    ...(['user', 'password-file', 'tls', 'ca', 'cert', 'cert-key'] as const),
    'seeds',
    'seed-seconds',
    'hours',
    'minutes',
    'seconds',
  ] as const),
  ...([
    'nodes',
    'replicas',
    'log-node',
    'standalone',
    'spread',
    'proxy',
    'fsync',
    'keys',
    'work',
    'clients',
    'rate',
    'value-size',
    'long',
    'faults',
    'every',
    'report',
  ] as const),
  'keep-going',
]
/** The only flags that are repeated for simulated clusters. The seed decides everything else. */
const ONLY_SIM: ReadonlySet<string> = new Set([
  'fsync',
  'work',
  'driver',
  'seeds',
  'seed-seconds',
  'hours',
  'minutes',
  'seconds',
  'report',
])

/** Returns the command line that repeats the run, including default values and the seed. */
export function commandOf(flags: ChaosFlags, seed: number): string {
  const isSim = flags.driver === 'sim'
  const words = REPEATED.flatMap((name) => {
    const value = flags[name]
    if (value === undefined || value === false || (isSim ? !ONLY_SIM.has(name) : name === 'seed-seconds')) return []
    return value === true ? [`--${name}`] : [`--${name}`, shellQuote(String(value))]
  })
  const plants = flags.plants.flatMap((name) => ['--plant', shellQuote(name)])
  return [selfCommand(), 'chaos', ...words, '--seed', String(seed), ...plants].join(' ')
}
