// The page's headline: the records that clients sent compared with those in the logs, and the effect of the newest broker failure.
import { h } from '../dom.js'
import { effectOf } from '../failure.js'
import { stores } from '../view.js'
import { partitionName, plural } from '../words.js'

export function counts(view) {
  if (!view.store.loaded) return null
  const c = count(view), effect = effectOf(view.state, view.events, view.exchanges())
  const told = view.store.live.live // without events, the sends are unknown
  const number = (name, n, what) => h('span', { 'data-count': name, 'data-value': n, title: what }, `${n} ${name}`)
  return [
    h('h2', { class: `verdict ${c.lost ? 'bad' : c.doubled ? 'note' : ''}`, 'data-lost': c.lost, 'data-doubled': c.doubled }, verdict(c, told)),
    c.sent > 0 && h('p', { class: 'numbers' },
      told && number('sent', c.sent, 'records that clients sent; a retry is not counted again'),
      told && number('acknowledged', c.acked, 'records that a broker has acknowledged to the client'),
      number('stored', c.stored, 'records that are in the logs now, with duplicates'),
      number('readable', c.readable, 'records that a read_committed consumer can read now')),
    effect && h('p', { class: effect.bad ? 'effect bad' : 'effect' }, effect.text),
  ]
}

// verdict returns the headline, which claims no more than is known.
function verdict(c, told) {
  const are = n => n === 1 ? 'is' : 'are'
  if (c.sent === 0) return 'No records yet'
  if (c.lost) return `${plural(c.lost, 'acknowledged record')} ${are(c.lost)} lost`
  if (c.doubled) return `${plural(c.doubled, 'record')} ${are(c.doubled)} stored twice`
  if (c.unknown) return `${plural(c.unknown, 'record')} ${are(c.unknown)} stored, but the client got no answer`
  if (told && c.checked === c.stored) return 'Each acknowledged record is stored once'
  if (c.checked) return `No copy among the ${plural(c.checked, 'record')} checked`
  return c.fresh ? 'Checking the records…' : 'Whether records are stored twice is not known'
}

// count returns the totals of the selected partitions. The logs give the stored records; the events give the lost ones, and those whose
// response never arrived.
export function count(view) {
  const c = { sent: 0, acked: 0, stored: 0, readable: 0, doubled: 0, lost: 0, unknown: 0, checked: 0, fresh: 0 }
  const untold = unanswered(view)
  for (const p of view.partitions()) {
    for (const e of view.lost(p)) c.lost += e.last_offset - e.offset + 1
    const first = Math.min(p.leo, ...p.batches.map(b => b.base))
    c.stored += first - p.start
    c.readable += Math.max(0, Math.min(first, p.lso) - p.start)
    for (const b of p.batches) {
      if (b.control) continue
      const n = b.last - b.base + 1
      c.stored += n
      if (b.last < p.lso && b.outcome !== 'aborted') c.readable += n
      const doubled = view.twin(p, b)?.count ?? 0
      c.doubled += doubled
      c.lost += n * (b.mistaken ?? 0)
      if (b.checked) c.checked += n
      else if (!b.crc) c.fresh += n // only an event has told of it so far
      if (untold.has(`${p.name}/${b.base}`)) c.unknown += Math.max(0, n - doubled - view.copied(p, b))
    }
  }
  c.sent = c.stored - c.doubled + c.lost
  c.acked = c.sent - c.unknown
  return c
}

// unanswered returns the set of batches for which no response has reached the client.
function unanswered(view) {
  const untold = new Set(), exchanges = view.exchanges()
  const lost = new Set(exchanges.filter(x => x.answerLost).flatMap(stores).map(e => e.offset)) // saves building most keys
  for (const x of exchanges) {
    for (const e of stores(x)) {
      if (!lost.has(e.offset)) continue
      if (x.answerLost) untold.add(`${partitionName(e)}/${e.offset}`)
      else untold.delete(`${partitionName(e)}/${e.offset}`)
    }
  }
  return untold
}
