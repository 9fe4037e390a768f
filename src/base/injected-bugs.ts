/**
 * The bugs that can be switched on (`KV_PLANT=<name>`, refused unless KV_ALLOW_PLANTS=1), and that the checkers must
 * find. A checker that never fails proves nothing.
 */

/** Every name, with what it breaks. */
export const INJECTED_BUGS = {
  'ack-before-replica': 'replies leave before the copies have the change',
  'ack-majority': 'replies leave when a majority of the copies has the change',
  'dirty-read': 'reads are answered with what is not acknowledged yet',
  'read-without-lease': 'reads are answered without a lease',
  'sleep-unnoticed': 'a machine that slept continues with the lease that it had',
  'promote-on-reset': 'a node whose port refuses is declared down at once, while its lease may still run',
  'lease-before-read': 'the lease is looked at before the value is read, not after',
  'skip-epoch-check': 'records of a deposed master are applied and acknowledged',
  'forget-epoch': 'a node learns epochs from messages alone, not from the cluster map',
  'keep-seat': 'a process that restarts keeps the place of the old one in the in-sync sets',
  'skip-agreement': 'a new master serves before the other copies agreed',
  'drop-tail': 'a copy acknowledges a change that it does not have, and becomes master without it',
  'early-shrink': 'a master stops counting a lagging replica before the map says so',
  'drop-replica': 'now and then, a master gives up a replica that has not failed',
  'early-join': 'a replica counts at the end of its snapshot, before it has it',
  'copy-ignores-delete': 'a copy that is being made ignores deletes',
  'drop-record': 'a frame of records is lost now and then',
  'split-transaction': 'the changes of a transaction or script travel one by one',
  'promote-half-applied':
    'a replica that is promoted while it applies a large group serves the part that it has applied',
  'relative-ttl': 'a copy counts the time to live from when it hears of it',
  'serve-after-handoff': 'the source serves while a bucket is handed over, and after it until the map says so',
  'handover-evicts': 'buckets are copied to nodes that have no memory for them',
  'lost-is-empty': 'a lost bucket is started again, empty',
  'forget-vote': 'a vote is not made durable',
  'log-skip-record': 'a data log forgets a record now and then',
  'log-ack-before-fsync': 'a data log acknowledges what is not on its disk yet',
  'sync-after-ack': 'with --fsync always a change is acknowledged before it is on the disks',
  'failed-sync-counts': "a sync of a node's own log that failed is taken for done",
  'older-copy-serves': 'among copies restored from disk, the one furthest behind is promoted',
  'outsider-serves': 'a copy that was out of the in-sync set comes back from its disk as if it had been in it',
  'renewal-drops':
    "a bucket's new snapshot on a node's disk comes after the changes that were made meanwhile, and hides them",
  'unfinished-image-counts':
    'a restart begins at a new snapshot that was never finished, and not at the last complete one',
  'first-part-only': 'of a record with many parts only the first is applied',
  'pop-unrecorded': 'an element that is taken from a list stays there on the copies',
  'give-twice': 'an element that a blocked client gets is also given to the next blocked client',
  'half-transaction': 'other clients read a bucket while a long transaction or script has it',
  'script-twice': 'the first run of a long script is not undone before it runs again',
  'serve-gone': 'a client that waited for a list, and is gone, is still given an element',
  'forward-twice': 'a forwarded write is sent twice: again after its stream was lost, as if it were new',
  'forward-rereads': 'a forwarded read runs again although a write behind it has run, and sees that write',
  'lane-twice': 'a write whose lane was lost is sent again as if it were new',
  'lane-wrong-client': 'a client gets the reply that a lane brought for the client before it',
  'votes-early': 'a branch of a transaction votes before its replicas have what it has prepared',
  'tells-early': 'the home of a transaction says that it has committed before its replicas have the decision',
  'forgets-early': 'the home forgets its decision before all copies of the branches have their changes',
  'gives-up-alone': 'a prepared branch that has lost its entry node aborts without asking the home',
  'old-master-answers': "a deposed master says that its successor's transaction is aborted",
  'reader-keeps-nothing': 'a branch releases a bucket that it has only read before the other branches have theirs',
  'search-ungated': 'a search answers before the changes that it has seen are acknowledged',
  'search-asks-once': 'a search leaves out the buckets that have moved since it asked their master',
  'index-misses-undo': 'a search index keeps the changes of a script that was undone',
  'receipt-outlives-copy': 'a deposed master keeps its receipts, and confirms a write that no replica got',
  'entry-unrecorded': 'an entry that is added to a stream does not reach the copies',
  'group-unrecorded': 'copies do not learn how far a consumer group has read',
  'pending-unrecorded': 'copies do not learn that an entry is pending',
  'xack-unrecorded': 'an entry that is acknowledged stays pending on the copies',
  'catch-up-skips': 'a node that returns with its disk skips the SETs that it missed',
  'second-cluster': 'a new node creates a cluster when it finds none that runs, although other nodes remember one',
  'any-past': 'a copy that comes back from its disk is given what follows its place, though its past is another',
}

export type InjectedBug = keyof typeof INJECTED_BUGS

/** The bugs that are switched on. The switch of `kv log compact` is not one of a node. */
export type InjectedBugs = ReadonlySet<InjectedBug | 'compact-drops-tombstone'>

export function isInjectedBug(name: string): name is InjectedBug {
  return Object.hasOwn(INJECTED_BUGS, name)
}
