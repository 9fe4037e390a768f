/**
 * Users as version 0.6 stores them. `node test/released/users.ts` made users.json.zst: a data dir, and a savefile of
 * format 4.
 */
import {join} from 'node:path'
import {startKv} from '../support/kv.ts'
import {tempDir} from '../support/temp.ts'
import {pack} from './bundle.ts'
import {send} from './content.ts'

export const USERS_FIXTURE = join(import.meta.dirname, 'users.json.zst')

const HASH = '30c952fab122c3f9759f02a6d95c3758b246b4fee239957b2d4fee46e26170c4'
/** As ACL LIST gives them; the password of shop is `pw`. */
export const USER_LINES = [
  'user default on nopass sanitize-payload ~* &* +@all -flushall',
  `user shop on sanitize-payload #${HASH} ~shop:* %R~é* resetchannels &news db=1,2 -@all +@read -keys +select|1 (%W~log:* resetchannels -@all +rpush)`,
]

if (import.meta.main) {
  const {path} = tempDir('release')
  const node = await startKv({dataDir: join(path, 'data'), saveFile: join(path, 'kv.save')})
  const shop = ['ACL', 'SETUSER', ...USER_LINES[1]!.split(' ').slice(1)]
  await send(node.port, [shop, ['ACL', 'SETUSER', 'default', '-flushall']])
  await node.stop()
  pack(path, USERS_FIXTURE)
}
