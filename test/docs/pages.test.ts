/** The pages of the manual say what the code says, and every link within the repository leads somewhere. */
import {existsSync, readFileSync} from 'node:fs'
import {dirname, join} from 'node:path'
import {expect, test} from 'vitest'
import {COMMANDS_PAGE, commandsPage, ERRORS_PAGE, errorsPage, filled, tablesByPage} from './pages.ts'
import {REPO_ROOT} from '../support/paths.ts'
import {projectFiles} from '../support/project-files.ts'

function page(path: string): string {
  return readFileSync(REPO_ROOT + path, 'utf8')
}

test('the page of commands is what `npm run docs` makes', () => {
  expect(page(COMMANDS_PAGE)).toBe(commandsPage())
})

test('the page of exit codes and error codes is, too', () => {
  expect(page(ERRORS_PAGE)).toBe(errorsPage())
})

test.each(tablesByPage())('the tables of %s are what `npm run docs` makes', (path, tables) => {
  const text = page(path)
  expect(Object.keys(tables).filter((name) => !text.includes(`<!-- made: ${name} -->`))).toEqual([])
  expect(text).toBe(filled(text, tables))
})

const PAGES = projectFiles().filter((path) => path.endsWith('.md'))

function anchorsOf(text: string): string[] {
  return [...text.matchAll(/^#+ (.*)$/gm)].map(([, title]) =>
    title!
      .toLowerCase()
      .replace(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  )
}

test.each(PAGES)('links in %s lead somewhere', (path) => {
  const links = [...page(path).matchAll(/\]\((?!https?:)([^)#\s]*)(?:#([\w-]+))?\)/g)]
  const lost = links.filter(([, target, anchor]) => {
    const file = target === '' ? path : join(dirname(path), target!)
    return !existsSync(REPO_ROOT + file) || (anchor !== undefined && !anchorsOf(page(file)).includes(anchor))
  })
  expect(lost.map(([whole]) => whole)).toEqual([])
})
