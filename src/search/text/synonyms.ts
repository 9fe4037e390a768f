/** Synonyms widen the words of a query. The index does not know them, so a change takes effect at once. */
import type {SynonymGroups} from '../../base/search/stored-index.ts'

/** For each word, the groups that have it. */
export type Synonyms = ReadonlyMap<string, SynonymGroups>

const NONE: SynonymGroups = []
const known = new WeakMap<SynonymGroups, Synonyms>()

export function synonymsOf(groups: SynonymGroups = NONE): Synonyms {
  return known.getOrInsertComputed(groups, () => {
    const byWord = new Map<string, SynonymGroups[number][]>()
    for (const group of groups) for (const word of group.words) byWord.getOrInsert(word, []).push(group)
    return byWord
  })
}

/** Adds the words to the group with this name, or makes it. */
export function withSynonyms(groups: SynonymGroups = NONE, name: string, words: readonly string[]): SynonymGroups {
  const at = groups.findIndex((group) => group.name === name)
  const group = {name, words: [...new Set([...(groups[at]?.words ?? []), ...words])]}
  return at < 0 ? [...groups, group] : groups.with(at, group)
}
