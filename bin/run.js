#!/usr/bin/env node
// Plain JavaScript that any Node.js parses, so that an old one, or a missing build, is said in words.
import {existsSync} from 'node:fs'

const root = new URL('..', import.meta.url)
const main = new URL('dist/src/cli/main.js', root)
const inCheckout = existsSync(new URL('src', root))

function refuse(message) {
  console.error(`kv: ${message}`)
  process.exitCode = 1
}

if (Number.parseInt(process.versions.node) < 26) {
  refuse(
    `Node.js 26 or newer is needed, this is ${process.version} (${process.execPath}). ` +
      'Install a newer one (https://nodejs.org has it, and so have nvm, fnm and volta), then type the same again.',
  )
} else if (!existsSync(main)) {
  const remedy = inCheckout
    ? 'It is not built yet: dist/ is missing. Run `npm ci`, or `npm run build` if that was done.'
    : 'This installation is incomplete: dist/ is missing. Install the package again.'
  refuse(remedy)
} else {
  // Compiled code is kept between runs; without it each start compiles oclif again, some 60 ms.
  process.getBuiltinModule('node:module').enableCompileCache(new URL('node_modules/.cache/kv', root).pathname)
  const {runCli} = await import(main.href)
  await runCli(process.argv.slice(2), root)
}
