/** The options with which ioredis finds its server: the address of a proxy, or the sentinels. */
import {REDIS_URL} from '../../../e2e/applications/journal.ts'

const {hostname, port, pathname} = new URL(REDIS_URL)
const sentinels = process.env['SENTINEL_PORTS']!.split(' ').map((one) => ({host: '127.0.0.1', port: Number(one)}))
const server = port === '' ? {name: hostname, sentinels} : {host: hostname, port: Number(port)}

export const connection = {...server, db: Number(pathname.slice(1))}
