/**
 * Run by `npm run build`. It bundles the compiled files of a node into one. V8 reloads an imported binding at each use, even a constant, but folds it within
 * one function scope, such as a CommonJS file. That saves a tenth of the engine's time, and a node starts without opening hundreds of files.
 */
import {writeFileSync} from 'node:fs'
import {fileURLToPath} from 'node:url'
import {build} from 'rolldown'

const entry = fileURLToPath(new URL('../node/node.js', import.meta.url))
/** The command line knows errors by their class, and threads are found beside the files that start them. */
const SHARED = /[/\\]src[/\\](errors|disk[/\\]quick-sync|threads[/\\]threads|node[/\\]watchdog[/\\]watchdog)\.js$/

await build({
  input: entry,
  platform: 'node',
  external: (id, _importer, isResolved) => (isResolved ? SHARED.test(id) : id !== entry && !id.startsWith('.')),
  output: {file: entry.replace(/js$/, 'cjs'), format: 'cjs', strict: true, comments: false},
})
writeFileSync(
  entry,
  "import {createRequire} from 'node:module'\nexport const {startNode, checkOptions, knownSettings} = createRequire(import.meta.url)('./node.cjs')\n",
)
