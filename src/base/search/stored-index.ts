/** The definition of a search index, as catalogs store it from feature level 9 on. Each character is one byte. */
import {NO_TAG} from '../database-tag.ts'
import {SPREAD_TAG, isLive, type DatabaseLayout} from '../spread.ts'

export type SynonymGroups = readonly {readonly name: string; readonly words: readonly string[]}[]

export interface StoredIndex {
  /** The token of the FT.CREATE, or a `successorId`. */
  readonly id: string
  readonly name: string
  readonly aliases: readonly string[]
  /** The database's tag in `databaseTags`, which it keeps when it is spread. NO_TAG: the cluster port. */
  readonly tag: number
  /** The arguments of FT.CREATE after the name. */
  readonly args: readonly string[]
  /** From feature level 10 on. */
  readonly synonyms?: SynonymGroups
}

/** The id of an index that continues another: after FT.ALTER, a restore or a migration. */
export function successorId(token: string, place = 0): string {
  return `${token}-${place}`
}

/** True if the index is as FT.CREATE made it. */
export function isCreated({id}: StoredIndex): boolean {
  return !id.includes('-')
}

export function isIndexList(value: unknown): value is readonly StoredIndex[] {
  const areTexts = (list: unknown): boolean => Array.isArray(list) && list.every((one) => typeof one === 'string')
  const isGroup = (one: Partial<SynonymGroups[number]> | null): boolean => [[one?.name], one?.words].every(areTexts)
  const isIndex = (one: Partial<StoredIndex> | null): boolean =>
    [[one?.id, one?.name], one?.aliases, one?.args].every(areTexts) &&
    Number.isInteger(one?.tag) &&
    (one?.synonyms === undefined || (Array.isArray(one.synonyms) && one.synonyms.every(isGroup)))
  return Array.isArray(value) && value.every(isIndex)
}

/** The tag of the database whose keys the index covers, as `ownerOf` in base/spread.ts returns it. */
export function ownerOfIndex(spread: DatabaseLayout['spread'], {tag}: Pick<StoredIndex, 'tag'>): number {
  return isLive(spread) && (tag === spread.tag || tag === NO_TAG) ? SPREAD_TAG : tag
}

/** The reverse of `ownerOfIndex`. */
export function indexTagOf(spread: DatabaseLayout['spread'], owner: number): number {
  return owner === SPREAD_TAG ? (spread?.tag ?? NO_TAG) : owner
}

export function hasIndexName({name, aliases}: StoredIndex, wanted: string): boolean {
  return name === wanted || aliases.includes(wanted)
}

/** The commands that create the index on any server. */
export function commandsOfIndex({name, aliases, args, synonyms = []}: StoredIndex): string[][] {
  return [
    ['FT.CREATE', name, ...args],
    ...aliases.map((alias) => ['FT.ALIASADD', alias, name]),
    ...synonyms.map((group) => ['FT.SYNUPDATE', name, group.name, ...group.words]),
  ]
}
