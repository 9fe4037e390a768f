/**
 * LOLWUT: a picture and the version. Redis draws something else in each release; kv draws which node is master of which
 * buckets.
 */
import {BUCKET_COUNT, KV_VERSION, REDIS_COMPAT_VERSION} from '../../../constants.ts'
import {NO_NODE} from '../../cluster/map/layout.ts'
import {viewOf} from '../../execution/topology/view.ts'
import {ERR_NOT_INTEGER} from '../../execution/context.ts'
import type {Context} from '../../execution/context.ts'

const COLUMNS = 64
const ROWS = 8
const SHADES = '#.o+=x:*~%'

export function lolwut(c: Context): void {
  if (c.argc >= 3 && c.is(1, 'VERSION') && c.int64(2) === null) return c.fail(ERR_NOT_INTEGER)
  const {master} = viewOf(c.engine).map
  let picture = ''
  for (let cell = 0; cell < COLUMNS * ROWS; cell++) {
    const slot = master[(cell * BUCKET_COUNT) / (COLUMNS * ROWS)]!
    picture += slot === NO_NODE ? ' ' : SHADES[slot % SHADES.length]
    if (cell % COLUMNS === COLUMNS - 1) picture += '\n'
  }
  const caption = `The buckets, shaded by master. kv ${KV_VERSION}, Redis ver. ${REDIS_COMPAT_VERSION}`
  c.out.verbatim('txt', `${picture}\n${caption}\n`)
}
