// Adds up the server's counts for the partitions that are shown. A total that is not known is null.
import { recordsIn } from './losses.js'

// noCounts are the counts of a partition of which only events have told so far.
export const noCounts = {
  end: 0, stored: 0, replicated: 0, readable: 0, open: 0, checked: 0, duplicates: 0, repeated: 0, times: 0, lost: 0, unanswered: 0,
  pending: 0, dropped: 0, sent: 0, acknowledged: 0,
}

const sum = (list, of) => list.reduce((n, one) => n + of(one), 0)

// storedIn returns the number of records of a batch that its partition still has. It is only an upper bound if the log starts
// inside a compacted batch.
export const storedIn = (p, b) => Math.min(b.last - Math.max(b.base, p.start) + 1, b.last - b.base + 1 - (b.compacted ?? 0))

// hasAllBatches reports whether the page has each batch of a log.
export const hasAllBatches = p => (p.batches[0]?.base ?? p.leo) <= p.start

// totalsOf returns the totals of some topics of a view. unread counts the partitions whose leaders do not respond, so that their counts
// may be too low, and omitted those that the state lacks. fresh is true if events have told of records that are not counted yet, and
// uncounted if the view shows an earlier time for which there are no counts.
export function totalsOf(view, topics = view.topics()) {
  const logs = topics.flatMap(t => view.logsOf(t)), all = logs.map(p => p.counts)
  /** @type {typeof noCounts} */
  const totals = /** @type {any} */ (Object.fromEntries(Object.keys(noCounts).map(name => [name, sum(all, c => c[name])])))
  const unread = logs.filter(p => !view.isLed(p) || p.hw < 0 && p.batches.length === 0).length
  const omitted = sum(topics, t => t.omitted ?? 0), uncounted = all.some(c => c.uncounted)
  const isWhole = !unread && !omitted && !uncounted && !(view.state.stale && logs.length === 0)
  const ifKnown = name => isWhole && all.every(c => c[name] >= 0) ? totals[name] : null
  const times = new Set(all.filter(c => c.repeated > 0).map(c => c.times))
  return {
    ...totals, unread, omitted, uncounted, isWhole, partitions: logs.length,
    atMost: all.some(c => c.at_most), fresh: logs.some(p => p.counts.end < p.leo), times: times.size === 1 ? [...times][0] : 0,
    sent: ifKnown('sent'), acknowledged: ifKnown('acknowledged'), stored: uncounted ? null : totals.stored,
    replicated: unread || uncounted ? null : totals.replicated, readable: unread || uncounted ? null : totals.readable,
  }
}

// amount formats one of the totals c that the server may know only as an upper bound.
export const amount = (c, n) => `${c.atMost && n > 0 ? '≤\u202f' : ''}${n.toLocaleString('en-US')}`

// asOf returns the counts, the copies and the losses of a partition p that is shown as it was after an earlier event. today is the same
// partition now. The server counts only the present, so there are counts only if the page has the whole log.
export function asOf(p, today, event) {
  const lost = (today?.lost ?? []).filter(loss => loss.n <= event)
  const counts = { ...noCounts, end: p.leo, lost: recordsIn(lost), sent: -1, acknowledged: -1 }
  if (!hasAllBatches(p)) return { lost, doubled: today?.doubled?.filter(d => d.last < p.leo), counts: { ...counts, uncounted: true } }
  const records = is => sum(p.batches.filter(b => !b.control && is(b)), b => storedIn(p, b)), doubled = p.batches.filter(b => b.copies)
  return {
    lost, doubled,
    counts: {
      ...counts, stored: records(() => true), replicated: records(b => b.last < p.hw), open: records(b => b.outcome === 'open'),
      readable: records(b => b.last < p.lso && b.outcome !== 'aborted'), checked: records(b => b.checked), duplicates: copiesIn(doubled),
      lost: counts.lost + sum(p.batches, b => (b.last - b.base + 1) * (b.mistaken ?? 0)),
    },
  }
}

// copiesIn returns the number of copies in some batches.
export const copiesIn = batches => sum(batches.flatMap(b => b.copies), c => c.count)
