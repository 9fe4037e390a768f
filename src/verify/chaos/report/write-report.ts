/** Writes report.json and report.html into a folder, each atomically, so that a killed run leaves no partial report. */
import {mkdir, rename, writeFile} from 'node:fs/promises'
import {join} from 'node:path'
import {reportHtml, reportJson} from './report.ts'
import type {RunRecord} from '../run-record.ts'

export interface WrittenReport {
  readonly files: readonly string[]
  /** Why not all of it was written; undefined if it was. */
  readonly trouble: string | undefined
}

/**
 * Makes the folder if need be; resolves to the paths of report.html, report.json and the further texts, which are given
 * by their names. Rejects with the system's error, for instance of a full disk.
 */
export async function writeReport(
  folder: string,
  record: RunRecord,
  texts: Readonly<Record<string, string>> = {},
): Promise<readonly string[]> {
  await mkdir(folder, {recursive: true})
  const [html, json] = [join(folder, 'report.html'), join(folder, 'report.json')]
  // Write the JSON first, because the HTML can be regenerated from it.
  await put(json, reportJson(record))
  await put(html, reportHtml(record))
  const others = Object.entries(texts).map(([name, text]) => [join(folder, name), text] as const)
  for (const [path, text] of others) await put(path, text)
  return [html, json, ...others.map(([path]) => path)]
}

async function put(path: string, text: string): Promise<void> {
  const unfinished = `${path}.part`
  await writeFile(unfinished, text)
  await rename(unfinished, path)
}
