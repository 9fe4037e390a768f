/**
 * Run by `npm run build`. It bundles the compiled files of a node into one, and those of the proxy into another. V8
 * reloads an imported binding at each use, even a constant, but folds it within one function scope, such as a CommonJS
 * file. That saves a tenth of the engine's time, and a node starts without opening hundreds of files.
 */
import {writeFileSync} from 'node:fs'
import {basename} from 'node:path'
import {fileURLToPath} from 'node:url'
import {build} from 'rolldown'

/**
 * Modules that stay outside the bundles. The CLI recognizes errors by their class, so it must share the class. A
 * thread's entry point is found next to the file that starts the thread.
 */
const SHARED = /[/\\]src[/\\](errors|disk[/\\]quick-sync|threads[/\\]threads|node[/\\]watchdog[/\\]watchdog)\.js$/

await bundle('../node/node.js', 'startNode, checkOptions, knownSettings')
await bundle('../cli/proxy/start-proxy.js', 'startProxy')

/** Replaces the file with one that exports these names from the bundle. */
async function bundle(path: string, names: string): Promise<void> {
  const entry = fileURLToPath(new URL(path, import.meta.url))
  const file = entry.replace(/js$/, 'cjs')
  await build({
    input: entry,
    platform: 'node',
    external: (id, _importer, isResolved) => (isResolved ? SHARED.test(id) : id !== entry && !id.startsWith('.')),
    output: {file, format: 'cjs', strict: true, comments: false},
  })
  writeFileSync(
    entry,
    `import {createRequire} from 'node:module'\nexport const {${names}} = createRequire(import.meta.url)('./${basename(file)}')\n`,
  )
}
