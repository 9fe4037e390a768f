/**
 * Run by `npm run build`: writes the dashboard's page to dist/dashboard, its TypeScript joined into one script. The
 * chart library stays in its own package.
 */
import {copyFileSync} from 'node:fs'
import {fileURLToPath} from 'node:url'
import {build} from 'rolldown'

const source = fileURLToPath(new URL('../../../src/cli/dashboard/page', import.meta.url))
const target = fileURLToPath(new URL('../../dashboard', import.meta.url))

await build({
  input: `${source}/main.ts`,
  platform: 'browser',
  external: ['uplot'],
  output: {file: `${target}/page.js`, format: 'esm', paths: {uplot: './uplot.js'}, comments: false},
})
for (const name of ['index.html', 'style.css', 'icon.svg']) copyFileSync(`${source}/${name}`, `${target}/${name}`)
