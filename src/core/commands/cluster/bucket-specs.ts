/** The specs of the commands that move buckets. The handlers are in cluster.ts. */
import {ANY_STATE, integer, specsOf, text} from '../shared/spec-builders.ts'
import type {CommandSpec} from '../../execution/command/command.ts'

const {spec} = specsOf('cluster')

const BUCKET = integer('bucket')
const IP = text('ip')
const PORT = integer('port')

export const BUCKET_SPECS: readonly CommandSpec[] = [
  spec('listbuckets', 1, ANY_STATE, '7.2.4', {
    summary: 'Lists the buckets of this node: M where it is master, S where it is replica.',
    complexity: 'O(N) where N is the number of buckets',
  }),
  spec('requestmove', 4, ['admin'], '7.2.4', {
    summary: 'Asks the server at ip:port to take a bucket of this node.',
    complexity: 'O(1)',
    args: [BUCKET, IP, PORT],
  }),
  spec('dumpbucket', 4, ['admin', 'no_multi'], '7.2.4', {
    summary: 'Takes a bucket from the server at ip:port.',
    complexity: 'O(N) where N is the size of the bucket',
    args: [BUCKET, IP, PORT],
  }),
  spec('bucketmoved', 6, ['admin'], '7.2.4', {
    summary: 'Tells the server at ip:port where a bucket went. All nodes know it already, from the cluster map.',
    complexity: 'O(1)',
    args: [BUCKET, text('to-ip'), integer('to-port'), IP, PORT],
  }),
]
