// The page's headline: the records that clients sent compared with those in the logs, and the effect of the newest broker failure.
import { h } from '../dom.js'
import { effectOf } from '../failure.js'
import { amount, totalsOf } from '../totals.js'
import { plural } from '../words.js'

export function counts(view) {
  if (!view.store.loaded) return null
  const c = totalsOf(view), effect = effectOf(view, c)
  const number = (name, n, what) => n !== null && h('span', { 'data-count': name, 'data-value': n, title: what }, `${amount(c, n)} ${name}`)
  return [
    h('h2', { class: `verdict ${c.lost ? 'bad' : c.duplicates ? 'note' : ''}`, 'data-lost': c.lost, 'data-doubled': c.duplicates },
      verdict(view, c)),
    c.stored + c.sent + (c.uncounted ? 0 : c.lost) > 0 && h('p', { class: 'numbers' },
      number('sent', c.sent, 'records that clients sent; a retry is not counted again'),
      number('acknowledged', c.acknowledged, 'records that a broker has acknowledged to the client'),
      number('stored', c.stored, 'records that are in the logs now, with duplicates'),
      number('readable', c.readable, 'records that a read_committed consumer can read now'),
      c.duplicates > 0 && c.checked < c.stored && h('span', {}, `${c.checked.toLocaleString('en-US')} checked for duplicates`),
      c.omitted > 0 && h('span', { 'data-partial': true }, `in ${c.partitions} of ${c.partitions + c.omitted} partitions`)),
    c.unread > 0 &&
      h('p', { class: 'note', 'data-unread': c.unread }, `The records of ${plural(c.unread, 'partition')} cannot be read now.`),
    effect && h('p', { class: effect.bad ? 'effect bad' : 'effect' }, effect.text),
  ]
}

const are = n => n === 1 ? 'is' : 'are'

function repeated({ duplicates, repeated, times }) {
  const often = times === 2 ? 'twice' : times ? `${times} times` : 'more than once'
  if (repeated) return `${plural(repeated, 'record')} ${are(repeated)} stored ${often}`
  return duplicates === 1 ? '1 record is stored twice' : `${duplicates} records are duplicates` // their originals were not counted
}

// verdict returns the headline, which claims no more than is known.
function verdict(view, c) {
  const told = view.store.live.live // without events, the sends are unknown
  const isComplete = c.isWhole && !c.fresh
  if (c.lost) return `${plural(c.lost, 'acknowledged record')} ${are(c.lost)} lost`
  if (c.uncounted) return 'Long logs are counted only for the present'
  if (c.pending && !c.duplicates) return `${plural(c.pending, 'acknowledged record')} cannot be read yet`
  if (c.stored === 0 && isComplete) return c.dropped ? 'No record is stored' : 'No records yet'
  if (c.duplicates) return repeated(c)
  if (c.unanswered) return `${plural(c.unanswered, 'record')} ${are(c.unanswered)} stored, but the client got no response`
  if (c.dropped) return `${plural(c.dropped, 'record')} sent with acks=0 ${are(c.dropped)} not stored`
  if (told && isComplete && !c.atMost && c.checked === c.stored) return 'Each acknowledged record is stored once'
  if (c.checked) return `No duplicate among the ${plural(c.checked, 'record')} checked`
  return told && c.fresh && !c.unread ? 'Checking the records…' : 'Whether records are stored twice is not known'
}
