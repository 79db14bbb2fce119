// @ts-check
// The control that shows the cluster as it was after any retained event.
import { h } from '../dom.js'
import { clock } from '../words.js'
/** @import { Store } from '../store.js' */
/** @import { Event } from '../types.js' */

/**
 * shownIn returns the index of the event after which the cluster is shown.
 * @param {Store} store
 */
const shownIn = ({ events, at }) =>
  Math.max(
    0,
    events.findLastIndex(e => at === null || e.n <= at),
  )

/** @param {Store} store */
export function past(store) {
  /** @type {Event[]} */
  const events = store.events
  if (events.length < 2) return null
  const i = shownIn(store)
  const last = events.length - 1
  /** @type {(to: number, label: string, sign: string, disabled: boolean) => unknown} */
  const step = (to, label, sign, disabled) =>
    h(
      'button',
      { type: 'button', 'data-do': 'seek', 'data-arg': events[to].n, 'aria-label': label, title: label, 'aria-disabled': disabled },
      sign,
    )
  const label = 'Go back to an earlier event'
  const value = `event ${events[i].n}: ${events[i].text}`
  return [
    h('input', {
      type: 'range',
      id: 'when',
      min: events[0].n,
      max: events[last].n,
      title: label,
      'aria-label': label,
      'aria-valuetext': value,
    }),
    step(Math.max(0, i - 1), 'One event back', '◀', i === 0),
    step(Math.min(last, i + 1), 'One event forward', '▶', store.at === null),
    h('button', { type: 'button', 'data-do': 'now', 'aria-pressed': String(store.at === null) }, 'Now'),
  ]
}

/**
 * moment names the event after which the cluster is shown, unless that is the present.
 * @param {Store} store
 */
export function moment(store) {
  /** @type {Event | undefined} */
  const event = store.events[shownIn(store)]
  if (store.at === null || !event) return null
  return h('p', { class: 'moment', title: event.text }, h('b', {}, `As of ${clock(event.at)}`), `, after event ${event.n}: ${event.text}`)
}
