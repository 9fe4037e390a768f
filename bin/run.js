#!/usr/bin/env node
// Plain JavaScript that any Node.js parses, so that an old one, or a missing build, is said in words.
import {existsSync} from 'node:fs'

const [major, minor] = process.versions.node.split('.').map(Number)
const root = new URL('..', import.meta.url)
const main = new URL('dist/src/cli/main.js', root)
const inCheckout = existsSync(new URL('src', root))

function refuse(message) {
  console.error(`kv: ${message}`)
  process.exitCode = 1
}

// 23.0 to 23.7 are older than 22.18, and lack zstd.
if (major < 22 || (major === 22 && minor < 18) || (major === 23 && minor < 8)) {
  const remedy = inCheckout
    ? 'Run `npm ci` in the checkout and start ./bin/kv: it brings its own.'
    : 'Install a newer one (https://nodejs.org has it, and so have nvm, fnm and volta), then type the same again.'
  refuse(
    `Node.js ${major === 23 ? '23.8' : '22.18'} or newer is needed, this is ${process.version} (${process.execPath}). ${remedy}`,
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
