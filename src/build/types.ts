/**
 * Run by `npm run build`. It writes the client library's type declarations twice. TypeScript treats a declaration as ES
 * module or CommonJS by the nearest package.json, and refuses an ES module in CommonJS code (module node16), although
 * Node loads it there. So package.json names dist/types/import for `import` and dist/types/require for `require`, and
 * both describe the same code. All other declarations are removed, because nothing else of kv can be imported.
 */
import {copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync} from 'node:fs'
import {dirname, join} from 'node:path'
import {fileURLToPath} from 'node:url'

const dist = fileURLToPath(new URL('../..', import.meta.url))
const ENTRY = 'src/client/index.d.ts'

/** The declarations that `file` needs, itself included, as paths below dist/. */
function closure(file: string, found = new Set<string>()): Set<string> {
  if (found.has(file)) return found
  found.add(file)
  for (const [, name] of readFileSync(join(dist, file), 'utf8').matchAll(
    /(?:from|import\() ?['"](\.[^'"]+)\.[jt]s['"]/g,
  )) {
    closure(join(dirname(file), `${name!}.d.ts`), found)
  }
  return found
}

for (const [folder, type] of [
  ['import', 'module'],
  ['require', 'commonjs'],
] as const) {
  for (const file of closure(ENTRY)) {
    const target = join(dist, 'types', folder, file.slice('src/'.length))
    mkdirSync(dirname(target), {recursive: true})
    copyFileSync(join(dist, file), target)
  }
  writeFileSync(join(dist, 'types', folder, 'package.json'), `{"type": "${type}"}\n`)
}
for (const folder of ['src', 'commands']) {
  for (const name of readdirSync(join(dist, folder), {recursive: true, encoding: 'utf8'})) {
    if (name.endsWith('.d.ts')) rmSync(join(dist, folder, name))
  }
}
