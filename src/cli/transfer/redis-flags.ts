/** Flags of the commands that read files of Redis. */
import {Flags} from '@oclif/core'
import {KvError} from '../../errors.ts'
import {isRedisPath} from '../../redis-files/locate.ts'
import {shellQuote} from '../../tools/text/shell-quote.ts'

export const redisFileFlags = {
  'cluster-keys': Flags.boolean({
    description: "For a Redis cluster's files: keys keep their names, instead of going into databases.",
  }),
  'skip-unsupported': Flags.boolean({
    description: "Leave out what kv cannot hold of Redis' files, such as module types, instead of refusing them.",
  }),
}

/** A node would replace the file when it stops. Errors: E_SAVEFILE. */
export function refuseRedisSaveFile(path: string | undefined): void {
  if (path === undefined || !isRedisPath(path)) return
  const hint = `Name another file with --save-file. To begin with this data, add --load ${shellQuote(path)} once.`
  throw new KvError('E_SAVEFILE', `${path} is a file of Redis, and a savefile has kv's own format.`, hint)
}
