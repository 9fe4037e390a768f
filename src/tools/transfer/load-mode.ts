/** The requests with which keys are written. They decide what happens to a key that exists. */
import {randomBytes} from 'node:crypto'

type Words = (string | Buffer)[]

export interface LoadMode {
  /** True if a key that exists is replaced. */
  readonly replaces: boolean
  /** Writes small keys of one bucket, of which `key` is the first. The reply counts those that were left out. */
  load(key: Buffer, records: Buffer): Words
  /** Gives a large key its name. The reply is 0 if it was left out. */
  rename(aside: Buffer, name: Buffer): Words
  /** The unique end of a large key's temporary name. */
  suffix(): string
}

const suffix = (): string => randomBytes(8).toString('hex')

export function importMode(replaces: boolean): LoadMode {
  return {
    replaces,
    load: (key, records) => ['KVLOAD', key, replaces ? 'REPLACE' : 'KEEP', records],
    rename: (aside, name) => [replaces ? 'RENAME' : 'RENAMENX', aside, name],
    suffix,
  }
}

/** For the undo with this id, whose watches the masters have. */
export function undoMode(id: string): LoadMode {
  return {
    replaces: false,
    load: (key, records) => ['KVUNDOLOAD', key, id, records],
    rename: (aside, name) => ['KVUNDORENAME', aside, name, id],
    suffix: () => id + suffix(),
  }
}
