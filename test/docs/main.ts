/** `npm run docs`: writes the pages and the tables of commands that are made from the code. Build first. */
import {readFileSync, writeFileSync} from 'node:fs'
import {COMMANDS_PAGE, commandsPage, ERRORS_PAGE, errorsPage, filled, tablesByPage} from './pages.ts'
import {REPO_ROOT} from '../support/kv.ts'
import {KEY_TABLE_FILE, keyTableFile} from './key-table.ts'
import {KIND_TABLE_FILE, kindTableFile} from './kind-table.ts'
import {KERNEL_FILE, kernelFile} from './kernel-code.ts'

writeFileSync(REPO_ROOT + COMMANDS_PAGE, commandsPage())
writeFileSync(REPO_ROOT + ERRORS_PAGE, errorsPage())
for (const [path, tables] of tablesByPage())
  writeFileSync(REPO_ROOT + path, filled(readFileSync(REPO_ROOT + path, 'utf8'), tables))
writeFileSync(REPO_ROOT + KEY_TABLE_FILE, keyTableFile())
writeFileSync(REPO_ROOT + KIND_TABLE_FILE, kindTableFile())
writeFileSync(REPO_ROOT + KERNEL_FILE, kernelFile())
