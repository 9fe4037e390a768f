/** Every procedure that other nodes may call (peer/calls.ts). */
import {HAND_LOGINS} from '../execution/session/handed-logins.ts'
import {MESSAGE_PROCEDURES} from '../execution/cluster-wide/delivery.ts'
import {BUSY_PROCEDURES} from '../execution/cluster-wide/busy-ping.ts'
import {REPORT_REPLICAS, REPORT_SIZES} from '../execution/sizes/size-reports.ts'
import {PUT_BACK} from './internal/proxy-commands.ts'
import {CONFIG_PROCEDURES} from './server/config/config-cluster.ts'
import {CLIENT_PROCEDURES} from './connection/other-clients.ts'
import {TRACKING_PROCEDURES} from './connection/client-tracking.ts'
import {HOLD_CLIENTS} from '../execution/sentinel/planned-switch.ts'
import {LOG_PROCEDURES} from './server/command-logs.ts'
import {ACL_LOG_PROCEDURES} from './server/acl/acl-log.ts'
import {STATS_PROCEDURES} from './server/cluster-stats.ts'
import {SET_EXPORT_PASSWORD} from './server/sync.ts'
import {nodeContext, type NodeProcedure} from '../execution/cluster-wide/whole-cluster.ts'
import type {CommandPort} from '../execution/context.ts'
import {ASK_INDEX_READINESS} from '../execution/search/search.ts'
import {USE_CURSOR} from './search/cursor-command.ts'
import {SAVE_PROCEDURES} from '../execution/backup/saves.ts'
import {SAVE_STEP} from '../execution/backup/save-round.ts'

const ALL: readonly NodeProcedure<never, unknown>[] = [
  ...ACL_LOG_PROCEDURES,
  ASK_INDEX_READINESS,
  ...BUSY_PROCEDURES,
  ...CLIENT_PROCEDURES,
  ...CONFIG_PROCEDURES,
  HAND_LOGINS,
  HOLD_CLIENTS,
  ...LOG_PROCEDURES,
  ...MESSAGE_PROCEDURES,
  PUT_BACK,
  REPORT_REPLICAS,
  REPORT_SIZES,
  ...SAVE_PROCEDURES,
  SAVE_STEP,
  SET_EXPORT_PASSWORD,
  ...STATS_PROCEDURES,
  ...TRACKING_PROCEDURES,
  USE_CURSOR,
]
const BY_NAME = new Map(ALL.map((one) => [one.name, one]))

/** A procedure that this version does not know gets no answer. */
export function serveCall(
  engine: CommandPort,
  name: string,
  argument: unknown,
  answer: (result: unknown) => void,
): void {
  BY_NAME.get(name)?.run(nodeContext(engine), argument as never, answer)
}
