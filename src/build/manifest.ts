/**
 * Run by `npm run build`. It writes `.oclif.manifest.json`, which gives oclif every command's flags and help without
 * importing the commands, and generates the shell completion files from it. oclif looks for the manifest only next to
 * package.json. It is written last, so its presence means that the build is complete.
 */
import {Plugin} from '@oclif/core'
import {mkdirSync, writeFileSync} from 'node:fs'
import {fileURLToPath} from 'node:url'
import {grammarOf, SHELLS} from '../cli/completion/grammar.ts'
import {completionScript, FILE_NAMES} from '../cli/completion/scripts.ts'

const root = fileURLToPath(new URL('../../..', import.meta.url))
const plugin = new Plugin({root, type: 'core', ignoreManifest: true, errorOnManifestCreate: true})
await plugin.load()

const {topics} = plugin.pjson.oclif
const texts = Object.entries(topics ?? {}).map(([name, {description}]) => [name, description ?? ''] as const)
const grammar = grammarOf(plugin.manifest, Object.fromEntries(texts))
mkdirSync(`${root}/dist/completions`, {recursive: true})
for (const shell of SHELLS) {
  writeFileSync(`${root}/dist/completions/${FILE_NAMES[shell]}`, completionScript(shell, grammar))
}

writeFileSync(`${root}/.oclif.manifest.json`, JSON.stringify(plugin.manifest))
