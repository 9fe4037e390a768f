/** Joins the specs of the search commands with their handlers. */
import {withHandlers} from '../../execution/handlers.ts'
import {ftCursor} from './cursor-command.ts'
import {DEFINITION_HANDLERS} from './definitions.ts'
import {TEXT_HANDLERS} from './index-text.ts'
import {dbsearch, queryHandler} from './queries.ts'
import {SEARCH_SPECS} from './search-specs.ts'
import type {CommandSpec} from '../../execution/command/command.ts'

export const SEARCH_COMMANDS: readonly CommandSpec[] = withHandlers(SEARCH_SPECS, {
  ...DEFINITION_HANDLERS,
  ...TEXT_HANDLERS,
  'ft.search': queryHandler,
  'ft.aggregate': queryHandler,
  'ft.hybrid': queryHandler,
  'ft.profile': queryHandler,
  'ft.info': queryHandler,
  'ft.tagvals': queryHandler,
  'ft.cursor': ftCursor,
  dbsearch,
})
