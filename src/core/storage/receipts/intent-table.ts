/**
 * What the buckets of a node keep of unfinished transactions (record/intent.ts). Like receipts, these are part of a
 * bucket's copy: they are in its snapshots, and are discarded with it.
 */
import type {Intent} from '../../../record/intent.ts'

export class IntentTable {
  /** By bucket. A bucket is prepared for one transaction at a time. */
  readonly prepared = new Map<number, Intent>()
  /** By home bucket, and then by the transaction's id. */
  readonly decisions = new Map<number, Map<string, Intent>>()

  /** Like every record, an intent may safely be applied twice. */
  apply(bucket: number, intent: Intent): void {
    const {kind, id} = intent
    if (kind === 'kv:prepared:') this.prepared.set(bucket, intent)
    else if (kind === 'kv:decision:') this.decisions.getOrInsertComputed(bucket, () => new Map()).set(id, intent)
    else if (kind === 'kv:released:') {
      const decisions = this.decisions.get(bucket)
      if (decisions?.delete(id) && decisions.size === 0) this.decisions.delete(bucket)
    } else if (this.prepared.get(bucket)?.id === id) this.prepared.delete(bucket)
  }

  has(bucket: number): boolean {
    return this.prepared.has(bucket) || this.decisions.has(bucket)
  }

  /** For a snapshot, which writes them all in one step. */
  of(bucket: number): Intent[] {
    const prepared = this.prepared.get(bucket)
    return [...(prepared ? [prepared] : []), ...(this.decisions.get(bucket)?.values() ?? [])]
  }

  drop(bucket: number): void {
    this.prepared.delete(bucket)
    this.decisions.delete(bucket)
  }
}
