// The page's headline: the records that clients sent compared with those in the logs, and the effect of the newest broker failure.
import { h } from '../dom.js'
import { effectOf } from '../failure.js'
import { repeatsOf, totalsOf } from '../totals.js'
import { plural } from '../words.js'

export function counts(view) {
  if (!view.store.loaded) return null
  const c = totalsOf(view), effect = effectOf(view, c)
  const number = (name, n, what) => n !== null && h('span', { 'data-count': name, 'data-value': n, title: what }, `${n} ${name}`)
  return [
    h('h2', { class: `verdict ${c.lost ? 'bad' : c.doubled ? 'note' : ''}`, 'data-lost': c.lost, 'data-doubled': c.doubled },
      verdict(view, c)),
    c.stored + c.lost + c.sent > 0 && h('p', { class: 'numbers' },
      number('sent', c.sent, 'records that clients sent; a retry is not counted again'),
      number('acknowledged', c.acked, 'records that a broker has acknowledged to the client'),
      number('stored', c.stored, 'records that are in the logs now, with duplicates'),
      number('readable', c.readable, 'records that a read_committed consumer can read now'),
      c.partial && h('span', { 'data-partial': true }, 'in the newest batches')),
    c.unread > 0 &&
      h('p', { class: 'note', 'data-unread': c.unread }, `The records of ${plural(c.unread, 'partition')} cannot be read now.`),
    effect && h('p', { class: effect.bad ? 'effect bad' : 'effect' }, effect.text),
  ]
}

const are = n => n === 1 ? 'is' : 'are'

const repeated = ({ records, times }) =>
  `${plural(records, 'record')} ${are(records)} stored ${times === 2 ? 'twice' : times ? `${times} times` : 'more than once'}`

// verdict returns the headline, which claims no more than is known.
function verdict(view, c) {
  const told = view.store.live.live // without events, the sends are unknown
  if (c.stored + c.lost === 0 && !c.partial && !c.unread) return c.sent ? 'No record is stored' : 'No records yet'
  if (c.lost) return `${plural(c.lost, 'acknowledged record')} ${are(c.lost)} lost`
  if (c.doubled) return repeated(repeatsOf(view.partitions()))
  if (c.unknown) return `${plural(c.unknown, 'record')} ${are(c.unknown)} stored, but the client got no response`
  const missing = c.sent - c.stored
  if (missing > 0) return `${plural(missing, 'record')} sent with acks=0 ${are(missing)} not stored`
  if (told && !c.partial && !c.unread && c.checked === c.stored) return 'Each acknowledged record is stored once'
  if (c.checked) return `No duplicate among the ${plural(c.checked, 'record')} checked`
  return c.fresh ? 'Checking the records…' : 'Whether records are stored twice is not known'
}
