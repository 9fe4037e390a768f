/** Lists every command of the server. Each family has its own file. */
import {ABSENT_COMMANDS} from './server/absent.ts'
import {SYNC_COMMANDS} from './server/sync.ts'
import {ACL_COMMAND} from '../acl/acl-commands.ts'
import {BIT_COMMANDS} from '../types/string/bit-commands.ts'
import {CLUSTER_COMMANDS} from './cluster/cluster.ts'
import {DATALOG_COMMANDS} from './cluster/datalog.ts'
import {CONNECTION_COMMANDS} from './connection/connection.ts'
import {DUMP_COMMANDS} from './dump/dump-commands.ts'
import {GEO_COMMANDS} from '../types/geo/geo-commands.ts'
import {HYPERLOGLOG_COMMANDS} from '../types/hyperloglog/hyperloglog-commands.ts'
import {KEY_COMMANDS} from './keys/key.ts'
import {LIST_COMMANDS} from '../types/list/list-commands.ts'
import {MAP_COMMANDS} from '../types/map/map-commands.ts'
import {PUBSUB_COMMANDS} from '../pubsub/pubsub-commands.ts'
import {SERVER_COMMANDS} from './server/server.ts'
import {SORT_COMMANDS} from './sort/sort.ts'
import {SORTED_SET_COMMANDS} from '../types/sorted-set/commands/sorted-set-commands.ts'
import {SET_COMMANDS} from '../types/set/set-commands.ts'
import {STREAM_COMMANDS} from '../types/stream/commands/stream-commands.ts'
import {STRING_COMMANDS} from '../types/string/string-commands.ts'
import {TRANSACTION_COMMANDS} from '../transaction/transaction-commands.ts'
import {FUNCTION_COMMANDS} from '../script/function-commands.ts'
import {SCRIPT_COMMANDS} from '../script/script-commands.ts'
import {DATABASE_COMMANDS} from '../database/database-commands.ts'
import {BACKUP_COMMANDS} from '../backup/backup-command.ts'
import {RESTORE_COMMANDS} from '../restore/restore-commands.ts'
import {FOLLOW_COMMANDS} from '../follow/follow-commands.ts'
import type {CommandSpec} from './command.ts'

export const ALL_COMMANDS: readonly CommandSpec[] = [
  ...KEY_COMMANDS,
  ...DUMP_COMMANDS,
  ...DATABASE_COMMANDS,
  ...STRING_COMMANDS,
  ...BIT_COMMANDS,
  ...MAP_COMMANDS,
  ...LIST_COMMANDS,
  ...SORTED_SET_COMMANDS,
  ...SET_COMMANDS,
  ...STREAM_COMMANDS,
  ...HYPERLOGLOG_COMMANDS,
  ...GEO_COMMANDS,
  ...SORT_COMMANDS,
  ...TRANSACTION_COMMANDS,
  ...SCRIPT_COMMANDS,
  ...FUNCTION_COMMANDS,
  ...CONNECTION_COMMANDS,
  ...PUBSUB_COMMANDS,
  ...SERVER_COMMANDS,
  ACL_COMMAND,
  ...ABSENT_COMMANDS,
  ...SYNC_COMMANDS,
  ...CLUSTER_COMMANDS,
  ...DATALOG_COMMANDS,
  ...BACKUP_COMMANDS,
  ...FOLLOW_COMMANDS,
  ...RESTORE_COMMANDS,
]
