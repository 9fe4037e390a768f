/** Joins the specs of the search commands with their handlers. */
import {excerpt} from '../../../search/arguments.ts'
import {withHandlers} from '../../execution/handlers.ts'
import {ftCursor} from './cursor-command.ts'
import {DEFINITION_HANDLERS} from './definitions.ts'
import {dbsearch, queryHandler} from './queries.ts'
import {SEARCH_SPECS} from './search-specs.ts'
import type {CommandSpec} from '../../execution/command/command.ts'

const noSuchIndex = (name: string): string => `${excerpt(name)}: no such index`

export const SEARCH_COMMANDS: readonly CommandSpec[] = withHandlers(SEARCH_SPECS, {
  ...DEFINITION_HANDLERS,
  'ft.search': queryHandler(noSuchIndex),
  'ft.aggregate': queryHandler(noSuchIndex),
  'ft.info': queryHandler(() => 'Unknown index name'),
  'ft.tagvals': queryHandler(() => 'Unknown Index name'),
  'ft.cursor': ftCursor,
  dbsearch,
})
