/** Helpers of ACL's subcommands for users and for roles. Strings have one character for each byte. */
import type {ReplyWriter} from '../../../../resp/reply-writer.ts'
import type {SelectorRules} from '../../../execution/acl/selector-rules.ts'
import type {UserRules} from '../../../execution/acl/user-rules.ts'
import type {Context} from '../../../execution/context.ts'

export function bulk(out: ReplyWriter, text: string): void {
  out.bulkBuffer(Buffer.from(text, 'latin1'))
}

export function bulks(out: ReplyWriter, texts: readonly string[], kind: 'array' | 'set' = 'array'): void {
  out[kind](texts.length)
  for (const text of texts) bulk(out, text)
}

export function argumentsFrom(c: Context, first: number): string[] {
  return Array.from({length: c.argc - first}, (_, i) => c.latin1(first + i))
}

function selectorFields(rules: SelectorRules): [string, readonly string[]][] {
  const {commands, keyWords, channelWords, databaseWords} = rules
  const databases = databaseWords.length > 0 && {databases: databaseWords}
  return Object.entries({commands, keys: keyWords, channels: channelWords, ...databases})
}

/** Writes a map with `others` more fields. `writeFirst` writes those that come before the permissions. */
export function replyPermissions(out: ReplyWriter, rules: UserRules, others: number, writeFirst: () => void): void {
  const [own, ...more] = rules.selectors.map(selectorFields)
  const write = (fields: ReturnType<typeof selectorFields>): void => {
    for (const [name, words] of fields) for (const text of [name, words.join(' ')]) bulk(out, text)
  }
  out.map(others + own!.length + 1)
  writeFirst()
  write(own!)
  bulk(out, 'selectors')
  out.array(more.length)
  for (const fields of more) {
    out.map(fields.length)
    write(fields)
  }
}
