/** The languages of LANGUAGE, and their stemmers. */
// eslint-disable-next-line no-restricted-imports -- It only loads the code of a stemmer, which is a pure function.
import {createRequire} from 'node:module'
import {stem} from 'porter2'
import {SearchError, excerpt} from '../arguments.ts'
import {charactersOf} from './words.ts'

export interface Language {
  readonly name: string
  readonly number: number
  /** The cost of indexing one word. */
  readonly wordCost: number
  readonly stemOf: (word: string) => string
}

type Stemmer = (word: string) => string

const STEMMED_BYTES_MAX = 64
const WITH_STEMS = [
  'arabic armenian danish dutch finnish french german greek hindi hungarian indonesian irish italian lithuanian nepali',
  'norwegian portuguese romanian russian serbian spanish swedish tamil turkish',
].flatMap((line) => line.split(' '))
const WITHOUT_STEMS = ['chinese', 'japanese', 'thai']

export const ENGLISH: Language = {
  name: 'english',
  number: 0,
  wordCost: 0.4,
  stemOf: (word) => (word.length > STEMMED_BYTES_MAX ? word : stem(word)),
}

/** A stemmer is loaded at its first use, because loading them all would slow every start and take 10 MB. */
function stemmedLanguage(name: string, place: number): Language {
  let library: {readonly stemmer: Stemmer} | undefined
  const stemOf: Stemmer = (word) => {
    const text = charactersOf(word)
    if (word.length > STEMMED_BYTES_MAX || text.includes('\ufffd')) return word
    library ??= createRequire(import.meta.url)(`@orama/stemmers/${name === 'hindi' ? 'indian' : name}`) as {
      stemmer: Stemmer
    }
    return Buffer.from(library.stemmer(text)).toString('latin1') || word
  }
  return {name, number: 1 + place, wordCost: 4, stemOf}
}

const LANGUAGES: ReadonlyMap<string, Language> = new Map(
  [
    ENGLISH,
    ...WITH_STEMS.map(stemmedLanguage),
    ...WITHOUT_STEMS.map((name, place): Language => ({
      name,
      number: 1 + WITH_STEMS.length + place,
      wordCost: 3,
      stemOf: (word) => word,
    })),
  ].map((language) => [language.name, language]),
)

export function languageNamed(name: string): Language | undefined {
  return LANGUAGES.get(excerpt(name).toLowerCase())
}

/** Throws a SearchError. */
export function requireLanguage(name: string): Language {
  const language = languageNamed(name)
  if (language) return language
  throw new SearchError(`No such language \`${excerpt(name)}\`. kv has ${[...LANGUAGES.keys()].sort().join(', ')}`)
}
