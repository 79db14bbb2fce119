// The scrubber, which shows the cluster as it was after any retained event.
import { h } from '../dom.js'
import { clock } from '../words.js'

export function past(store) {
  const events = store.events
  if (events.length === 0) return h('span', { class: 'soft' }, 'When events happen, you can go back to them here.')
  const first = events[0].n, last = events.at(-1).n, at = store.at ?? last
  const event = events.findLast(e => e.n <= at) ?? events[0]
  const i = events.indexOf(event)
  return [
    h('button', { type: 'button', 'data-do': 'seek', 'data-arg': events[Math.max(0, i - 1)].n, 'aria-label': 'One event back', 'aria-disabled': i === 0 }, '◀'),
    h('input', { type: 'range', id: 'when', min: first, max: last, 'aria-label': 'Go back to an earlier event', 'aria-valuetext': `event ${event.n}: ${event.text}` }),
    h('button', { type: 'button', 'data-do': 'seek', 'data-arg': events[Math.min(events.length - 1, i + 1)].n, 'aria-label': 'One event forward', 'aria-disabled': store.at === null }, '▶'),
    h('button', { type: 'button', 'data-do': 'now', 'aria-pressed': String(store.at === null) }, 'Now'),
    h('span', { class: 'moment' }, h('time', {}, clock(event.at)), ` ${event.n}/${last} `, event.text),
  ]
}
