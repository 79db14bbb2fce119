// Finds the acknowledged records that a change of the leader has lost. The headline, the effect of a failure, the list of topics and the
// logs all take them from here, through View.lost.
import { partitionName } from './words.js'

// Losses has the evidence for losses in a list of events. It follows the rule of Batch.isCutBy in testkit/internal/history.
export class Losses {
  #acknowledged // the events of acknowledged batches, by partition
  #events // of the logs, by partition

  constructor(events, exchanges) {
    this.#acknowledged = Map.groupBy(exchanges.flatMap(x => x.acknowledged), partitionName)
    this.#events = Map.groupBy(events.filter(e => ['append', 'advance', 'truncate'].includes(e.kind)), partitionName)
  }

  // of returns an event for each lost batch of a partition. Its field replicated is true if the high watermark had passed the batch.
  of(p) {
    const events = this.#events.get(p.name) ?? []
    const epochs = Map.groupBy(events.filter(e => e.kind !== 'truncate'), e => e.leader_epoch)
    const beginnings = [...epochs.values()].map(([first]) => first), truncations = events.filter(e => e.kind === 'truncate')
    const isCut = e => beginnings.some(first => beginsBefore(first, e)) || truncations.some(truncation => drops(truncation, e))
    const isStored = e => p.batches.some(b => b.base === e.offset && b.leader_epoch === e.leader_epoch)
    const lost = (this.#acknowledged.get(p.name) ?? []).filter(e => isCut(e) && !isStored(e))
    const distinct = new Map(lost.map(e => [`${e.offset} ${e.leader_epoch}`, e])) // a retry can be acknowledged, too
    return [...distinct.values()].map(e => ({ ...e, replicated: Boolean(epochs.get(e.leader_epoch)?.some(x => x.hw > e.last_offset)) }))
  }
}

// beginsBefore reports whether first is the event of a later leader whose log ended before the end of the batch e.
const beginsBefore = (first, e) => first.leader_epoch > e.leader_epoch && (first.offset ?? first.leo) <= e.last_offset

// drops reports whether the broker that stored the batch e has removed it from its log.
const drops = (truncation, e) =>
  truncation.node === e.node && truncation.n > e.n && truncation.offset <= e.offset && e.offset <= truncation.last_offset

// recordsIn returns the number of records in the batches of some events.
export const recordsIn = events => events.reduce((n, e) => n + e.last_offset - e.offset + 1, 0)
