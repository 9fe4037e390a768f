/** The cases, counted from 0, in which kv does not follow the recorded server. Those of json.jsonl.gz come first. */

/**
 * Deleting a member moves the object's last member into its place. These replies have the same bytes in another order.
 */
export const REORDERED: ReadonlySet<number> = new Set([63, 193, 243, 635, 951, 1167, 1243, 1429])

/** JSON.MERGE replaces a value, then looks inside the new value for its next match, and fails half done. */
export const HALF_MERGED: ReadonlySet<number> = new Set([467])

/** The queries of search.jsonl.gz, each after its case's number. */
export const SEARCH_BUGS: readonly string[] = [
  // A phrase that repeats a word matches one occurrence of it.
  '6 (@t:"cities cities" | dog*)',
  '14 @t:"runner runner"',
  '20 (@t:"jump jump" @p:[8.5 47.5 35 km])',
  '24 (%quick% -@t:"jump jump")',
  '38 (@t:"blues blues" | (@g:{red|re*} -@g:{redder}))',
  '40 (@t:(blue) -@t:"apply apply")',
  '47 @t:"running running"',
  '58 @t:"running running"',
  '59 @t:"jump jump"',
  // A phrase in one field matches by the positions of its words in another field.
  '18 @t:"apple study"',
  '36 (@t:"cat cities")=>[KNN 5 @v $q AS d]',
  '37 @t:"blues runner"',
  '59 @t:"jumped dogs"',
  // A negated word in one field also excludes a document that has it only in another field.
  '13 (%study% -@u:(dogs))',
  '53 ((@n:[6 +inf] -@u:(dogs)) | @p:[8.5 47.5 35 km])',
]
