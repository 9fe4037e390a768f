/** FT.INFO. Libraries read it by position, so it has all of Redis' entries in their order. kv's own come last. */
import {SEARCH_CURSORS_MAX} from '../../constants.ts'
import {FIELD_FLAGS, type Field, type Schema} from '../schema/schema.ts'
import {STOP_WORDS} from '../text/words.ts'
import {totalOf, type Part, type Task} from './task.ts'
import {real, writeEntry, type Entry} from './entries.ts'
import {ENGLISH} from '../text/languages.ts'
import type {Work} from '../../json/meter.ts'
import type {ReplyWriter} from '../../resp/reply-writer.ts'
import type {IndexView} from '../index/index-view.ts'

/** Facts about an index that come from the node, not from the index itself. */
export interface IndexFacts {
  readonly name: string
  readonly aliases: readonly string[]
  /** The first scan on this node: the share that is done, and whether it waits for memory. */
  readonly build: {readonly progress: number; readonly lacksRoom: boolean}
  readonly cursors: {readonly own: number; readonly all: number}
}

/** The first row of a part. Each further row is a field's number, its failures, and one message with its key. */
const COUNTS = ['bytes', 'vectorBytes', 'terms', 'records', 'vectors', 'waiting', 'progress', 'stalled'] as const
type Counts = Record<(typeof COUNTS)[number], number>
type FailureRow = [field: number, count: number, message: string, key: string]

const megabytes = (bytes: number): Entry => real(bytes / 2 ** 20)
const zeros = (names: string, zero = real(0)): Record<string, Entry> =>
  Object.fromEntries(names.split(' ').map((name) => [name, zero]))

export function infoTask(schema: Schema, facts: IndexFacts): Task {
  return {
    timeoutMs: 0,
    takesUnbuilt: true,
    collect: (view) => collect(view, facts.build),
    *answer(parts, out) {
      yield schema.fields.length
      writeEntry(out, describe(schema, facts, parts))
    },
  }
}

function* collect(view: IndexView, {progress, lacksRoom}: IndexFacts['build']): Work<Part> {
  const stores = view.index.vectors.flatMap((store, field) => (store ? {store, field} : []))
  const counts: Counts = {
    bytes: 0,
    vectorBytes: 0,
    terms: 0,
    records: 0,
    vectors: view.index.vectorCount,
    waiting: view.index.unlinkedCount,
    progress,
    stalled: Number(lacksRoom),
  }
  const failures = new Map<number, FailureRow>()
  let total = 0
  for (const {segment, live} of view.segments) {
    const rows = view.visibleRows(segment, live)
    total += rows.length
    counts.terms = Math.max(counts.terms, segment.postings.terms.length)
    counts.records += Math.round((segment.postings.entryCount * rows.length) / Math.max(1, segment.rowCount))
    for (const row of rows) counts.bytes += segment.sizes.values[row]!
    for (const {store, field} of stores) {
      const starts = segment.lists[field]!.starts.values
      counts.vectorBytes += store.bytesPerVector * rows.reduce((sum, row) => sum + starts[row + 1]! - starts[row]!, 0)
    }
    for (const [row, {field, message}] of segment.failures)
      if (view.isVisible(segment, row))
        failures.set(field, [field, 1 + (failures.get(field)?.[1] ?? 0), message, segment.keys.get(row)])
    if (view.meter.spend(segment.failures.size / 5)) yield view.meter.take()
  }
  return {total, rows: [COUNTS.map((name) => counts[name]), ...failures.values()]}
}

function describe(schema: Schema, facts: IndexFacts, parts: readonly Part[]): Entry {
  const sums = COUNTS.map((name, i) => [name, parts.reduce((sum, {rows}) => sum + (rows[0]![i] as number), 0)])
  const counts = Object.fromEntries(sums) as Counts
  const failures = parts.flatMap(({rows}) => rows.slice(1)) as FailureRow[]
  const errors = errorsOf(failures)
  const {own, all} = facts.cursors
  return {
    index_name: facts.name,
    index_options: schema.hints,
    index_definition: {
      key_type: schema.keyType,
      prefixes: schema.prefixes,
      ...(schema.filter && {filter: schema.filter.text}),
      ...(schema.language !== ENGLISH && {default_language: schema.language.name}),
      ...(schema.languageField && {language_field: schema.languageField.identifier}),
      default_score: real(schema.score),
    },
    attributes: schema.fields.map((field) => (out: ReplyWriter) => writeField(out, field)),
    ...sizesOf(totalOf(parts), counts),
    hash_indexing_failures: errors['indexing failures']!,
    total_indexing_time: real(0),
    indexing: Number(counts.progress < parts.length),
    percent_indexed: real(counts.progress / parts.length),
    ...zeros('number_of_uses cleaning', 0),
    gc_stats: {
      ...zeros('bytes_collected total_ms_run total_cycles average_cycle_time_ms last_run_time_ms'),
      ...zeros('gc_numeric_trees_missed gc_blocks_denied'),
    },
    cursor_stats: {global_idle: all, global_total: all, index_capacity: SEARCH_CURSORS_MAX, index_total: own},
    ...(schema.stopWords !== STOP_WORDS && {stopwords_list: [...schema.stopWords]}),
    dialect_stats: zeros('dialect_1 dialect_2 dialect_3 dialect_4', 0),
    'Index Errors': {...errors, 'background indexing status': counts.stalled > 0 ? 'OOM failure' : 'OK'},
    'field statistics': schema.fields.map(({identifier, name, number}) => ({
      identifier,
      attribute: name,
      'Index Errors': errorsOf(failures.filter(([field]) => field === number)),
    })),
    percent_linked: real(1 - counts.waiting / Math.max(1, counts.vectors)),
    aliases: facts.aliases,
  }
}

function sizesOf(documents: number, {bytes, vectorBytes, terms, records}: Counts): Record<string, Entry> {
  return {
    num_docs: documents,
    max_doc_id: documents,
    num_terms: terms,
    num_records: records,
    inverted_sz_mb: megabytes(Math.max(0, bytes - vectorBytes)),
    vector_index_sz_mb: megabytes(vectorBytes),
    total_inverted_index_blocks: 0,
    ...zeros('offset_vectors_sz_mb doc_table_size_mb sortable_values_size_mb key_table_size_mb'),
    ...zeros('tag_overhead_sz_mb text_overhead_sz_mb'),
    total_index_memory_sz_mb: megabytes(bytes),
    geoshapes_sz_mb: real(0),
    records_per_doc_avg: real(records / Math.max(1, documents)),
    ...zeros('bytes_per_record_avg offsets_per_term_avg offset_bits_per_record_avg'),
  }
}

function errorsOf(failures: readonly FailureRow[]): Record<string, Entry> {
  const [, , message = 'N/A', key = 'N/A'] = failures.at(-1) ?? []
  return {
    'indexing failures': failures.reduce((sum, [, count]) => sum + count, 0),
    // Clients decode this text as UTF-8, and it may quote any bytes.
    'last indexing error': message.replace(/[^ -~]/g, '?'),
    'last indexing error key': (out) => out.bulkLatin1(key),
  }
}

function writeField(out: ReplyWriter, {identifier, name, type, weight, separator, vector, flags}: Field): void {
  const pairs = {
    ...{identifier, attribute: name, type},
    ...(type === 'TEXT' && {WEIGHT: real(weight)}),
    ...(type === 'TAG' && {SEPARATOR: separator}),
    ...(vector && {
      algorithm: vector.algorithm,
      data_type: vector.type,
      dim: vector.dimensions,
      distance_metric: vector.metric,
    }),
    ...(vector?.algorithm === 'HNSW' && {M: vector.m, ef_construction: vector.efConstruction}),
  }
  const shown = FIELD_FLAGS.filter((flag) => flags.has(flag))
  writeEntry(out, out.proto === 3 ? {...pairs, flags: shown} : [...Object.entries<Entry>(pairs).flat(), ...shown])
}
