/** Lists every command of the server. Each family has its own file. */
import {MODULE_COMMANDS} from './server/module.ts'
import {SYNC_COMMANDS} from './server/sync.ts'
import {ACL_COMMAND} from './server/acl/acl-commands.ts'
import {BIT_COMMANDS} from './bitmap/bit-commands.ts'
import {CLUSTER_COMMANDS} from './cluster/cluster.ts'
import {DATALOG_COMMANDS} from './cluster/datalog.ts'
import {CONNECTION_COMMANDS} from './connection/connection.ts'
import {DUMP_COMMANDS} from './generic/dump/dump-commands.ts'
import {GEO_COMMANDS} from './geo/geo-commands.ts'
import {HYPERLOGLOG_COMMANDS} from './hyperloglog/hyperloglog-commands.ts'
import {KEY_COMMANDS} from './generic/key.ts'
import {LIST_COMMANDS} from './list/list-commands.ts'
import {HASH_COMMANDS} from './hash/hash-commands.ts'
import {PUBSUB_COMMANDS} from './pubsub/pubsub-commands.ts'
import {SERVER_COMMANDS} from './server/server.ts'
import {SORT_COMMANDS} from './generic/sort/sort.ts'
import {SORTED_SET_COMMANDS} from './sorted-set/sorted-set-commands.ts'
import {SET_COMMANDS} from './set/set-commands.ts'
import {STREAM_COMMANDS} from './stream/stream-commands.ts'
import {STRING_COMMANDS} from './string/string-commands.ts'
import {TRANSACTION_COMMANDS} from './transactions/transaction-commands.ts'
import {FUNCTION_COMMANDS} from './scripting/function-commands.ts'
import {SCRIPT_COMMANDS} from './scripting/script-commands.ts'
import {DATABASE_COMMANDS} from './database/database-commands.ts'
import {BACKUP_COMMANDS} from './internal/backup-command.ts'
import {BATCH_COMMAND} from './internal/batch-command.ts'
import {LAYOUT_COMMAND} from './internal/layout-command.ts'
import {RESTORE_COMMANDS} from './internal/restore/restore-commands.ts'
import {UNDO_COMMANDS} from './internal/restore/undo-commands.ts'
import {FOLLOW_COMMANDS} from './internal/follow/follow-commands.ts'
import {JSON_COMMANDS} from './json/json-commands.ts'
import {BLOOM_COMMANDS} from './bloom/bloom-commands.ts'
import type {CommandSpec} from '../execution/command/command.ts'
import {SEARCH_COMMANDS} from './search/search-commands.ts'
import {SUGGESTION_COMMANDS} from './search/suggestions.ts'

export const ALL_COMMANDS: readonly CommandSpec[] = [
  ...KEY_COMMANDS,
  ...DUMP_COMMANDS,
  ...DATABASE_COMMANDS,
  ...STRING_COMMANDS,
  ...BIT_COMMANDS,
  ...HASH_COMMANDS,
  ...LIST_COMMANDS,
  ...SORTED_SET_COMMANDS,
  ...SET_COMMANDS,
  ...STREAM_COMMANDS,
  ...HYPERLOGLOG_COMMANDS,
  ...GEO_COMMANDS,
  ...JSON_COMMANDS,
  ...BLOOM_COMMANDS,
  ...SUGGESTION_COMMANDS,
  ...SEARCH_COMMANDS,
  ...SORT_COMMANDS,
  ...TRANSACTION_COMMANDS,
  ...SCRIPT_COMMANDS,
  ...FUNCTION_COMMANDS,
  ...CONNECTION_COMMANDS,
  ...PUBSUB_COMMANDS,
  ...SERVER_COMMANDS,
  ACL_COMMAND,
  ...MODULE_COMMANDS,
  ...SYNC_COMMANDS,
  ...CLUSTER_COMMANDS,
  ...DATALOG_COMMANDS,
  ...BACKUP_COMMANDS,
  ...FOLLOW_COMMANDS,
  ...RESTORE_COMMANDS,
  ...UNDO_COMMANDS,
  BATCH_COMMAND,
  LAYOUT_COMMAND,
]
