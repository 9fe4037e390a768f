/** The commands that need only the definition of an index: FT.EXPLAIN, FT.EXPLAINCLI and FT.SYNDUMP. */
import {Meter} from '../../../json/meter.ts'
import {excerpt} from '../../../search/arguments.ts'
import {linesOf, planOf} from '../../../search/query/explain.ts'
import {writeName} from '../../../search/tasks/entries.ts'
import {SearchTask} from '../../../search/tasks/search-task.ts'
import {synonymsOf} from '../../../search/text/synonyms.ts'
import {indexNamed, searchHandler} from './index-access.ts'
import {settingOf} from './tasks.ts'
import type {Context} from '../../execution/context.ts'

/** As in Redis, the last line is empty. */
function explain(c: Context, [name, ...words]: readonly string[]): string[] {
  const setting = settingOf(indexNamed(c, name!, `${excerpt(name!)}: no such index`), c.engine.search.defaults)
  return [...linesOf(planOf(new SearchTask(setting, words, new Meter()).query, setting.schema)), '']
}

function explainLines(c: Context, words: readonly string[]): void {
  const lines = explain(c, words)
  c.out.array(lines.length)
  for (const line of lines) writeName(c.out, line)
}

function dumpSynonyms(c: Context, [name]: readonly string[]): void {
  const synonyms = synonymsOf(indexNamed(c, name!, 'Unknown index name').stored.synonyms)
  c.out.map(synonyms.size)
  for (const [word, groups] of synonyms) {
    c.out.bulkLatin1(word)
    c.out.array(groups.length)
    for (const group of groups) c.out.bulkLatin1(group.name)
  }
}

export const TEXT_HANDLERS = {
  'ft.explain': searchHandler((c, words) => c.out.bulkLatin1(explain(c, words).join('\n'))),
  'ft.explaincli': searchHandler(explainLines),
  'ft.syndump': searchHandler(dumpSynonyms),
}
