// The controls around the table's rows: the result of a search, the tools above them, and the pager below. A click on data-table="name"
// runs that action of table.js.
import { h } from '../dom.js'
import { href, showsOldest } from './address.js'
import { counted, number } from './glance.js'
import { extent, headline } from './search.js'
import { dayOf, timeOf } from './text.js'

const button = (action, text, more) => h('button', { type: 'button', 'data-table': action, 'data-key': action, ...more }, text)

// result shows what a search has found and how much it has read. Without a search, it shows only errors.
export function result({ listing, where }, twins) {
  const { run, warnings } = listing, broken = !run.end && run.error
  const problems = warnings.length > 0 && h('ul', { class: 'note', 'data-key': 'warnings' }, warnings.map(text => h('li', {}, text)))
  if (!where.q) {
    const failure = `The records could not be read: ${run.error}.`
    return [broken && h('p', { class: 'buttons bad', role: 'alert' }, failure, button('again', 'Try again')), problems]
  }
  const progress = listing.total > 0 && { max: listing.total, value: listing.searched }
  const narrow = where.topic && !run.running && h('a', { href: href({ q: where.q }), 'data-key': 'all' }, 'Search all topics')
  return [
    h('h2', { id: 'headline' }, headline(listing, where, twins)),
    h('p', { class: 'buttons' },
      h('span', { id: 'extent', class: broken ? 'bad' : 'soft', role: 'status', 'aria-busy': run.running && 'true' },
        extent(listing, where)),
      run.running && [h('progress', { ...progress, 'aria-label': 'Searched' }), button('stop', 'Stop')],
      run.end?.next && !listing.truncated && button('on', 'Search on'),
      !run.running && !run.end && button('again', 'Search again'),
      narrow),
    listing.rows.length === 0 && run.end?.read_as && h('p', { id: 'read-as', 'data-key': 'read-as' }, run.end.read_as),
    problems,
  ]
}

const mostChoices = 1000

// tools returns the filter, the jump, and the state of following.
export function tools(table) {
  const { where, topics, mistake } = table
  const partitions = Math.min(mostChoices, topics?.get(where.topic)?.partitions ?? 0)
  const numbers = [...new Set([...Array(Math.max(0, partitions)).keys(), where.partition ?? 0])]
  return [
    (partitions > 1 || where.partition !== null) && h('select', { id: 'partition', 'data-key': 'partition', 'aria-label': 'Partition' },
      h('option', { value: '' }, 'All partitions'), numbers.map(n => h('option', { value: n }, `Partition ${n}`))),
    h('form', { 'data-key': 'jump' },
      h('input', {
        name: 'to', id: 'jump', autocomplete: 'off', 'aria-label': where.topic ? 'Go to a time or an offset' : 'Go to a time',
        placeholder: where.topic ? '14:30, 2h ago, or offset' : '14:30, or 2h ago',
      }),
      h('button', { type: 'submit' }, 'Go to')),
    h('div', { id: 'live', class: 'buttons', 'data-key': 'live' }, live(table)),
    mistake && h('p', { class: 'bad', role: 'alert', 'data-key': 'mistake' }, mistake),
  ]
}

// live shows whether new records appear, and a button for those that are held back.
function live({ listing, where, paused, gone }) {
  const { follower, held, dropped, from } = listing, soft = text => h('span', { class: 'soft' }, text)
  if (gone) return soft('The topic was deleted')
  if (showsOldest(where)) return [soft('The oldest records of each partition'), button('newest', 'Newest')]
  if (where.after) return [soft('The next records of each partition'), button('newest', 'Newest')]
  if (listing.jumped) {
    const start = where.offset !== null ? `offset ${where.offset}` : `${dayOf(where.time)} ${timeOf(where.time).slice(0, 8)}`
    return [soft(`Up to ${start}`), button('newest', 'Newest')]
  }
  if (listing.outdated && !follower.error) return [soft('The records have changed'), button('again', 'Reload')]
  if (follower.error && (follower.end || follower !== listing.run)) {
    return [h('span', { class: 'bad' }, `Not live: ${follower.error}`), button('again', 'Reload')]
  }
  const waiting = held > 0 ? button('newest', `↑ ${counted(held + dropped, 'new record')}`, { class: 'main' })
    : from + dropped > 0 && button('newest', 'Newest')
  if (!listing.following) return waiting
  const state = paused ? 'Paused' : follower.failures.size > 0 ? 'New records may be missing' : 'Live'
  return [
    waiting,
    h('span', { class: state === 'Live' ? 'soft on-air' : 'soft', 'data-key': 'state' }, state),
    button('pause', paused ? 'Resume' : 'Pause'),
  ]
}

// pager shows which rows are displayed, or why there are none.
export function pager({ listing, where, gone }) {
  const { page, run, hasOlder } = listing, first = listing.dropped + listing.from + 1
  if (page.length === 0 && listing.from === 0) {
    const newer = listing.newerCursor && button('newer', 'Newer')
    return !where.q && !gone && [h('p', { class: 'soft nothing' }, nothing(listing, where)), newer]
  }
  if (where.q && first === 1 && !hasOlder) return null
  const atStart = !hasOlder && listing.complete && !where.q
  const shown = page.length > 0 ? `Rows ${number(first)}–${number(first + page.length - 1)}` : run.running ? 'Loading…' : 'No rows'
  return [
    h('span', { class: 'soft' }, shown, atStart && '. There are no older records.', !hasOlder && !where.q && leftOut(listing, '. ')),
    button('newer', 'Newer', { 'aria-disabled': first === 1 && !listing.newerCursor }),
    button('older', 'Older', { 'aria-disabled': !hasOlder || run.running }),
    !where.q && button('oldest', 'Oldest', { 'aria-disabled': !hasOlder || showsOldest(where) }),
  ]
}

// leftOut returns the reason why a table without warnings is incomplete, or ''.
function leftOut({ run: { end }, warnings }, before) {
  return end?.why && !end.next && warnings.length === 0 ? `${before}${end.why[0].toUpperCase()}${end.why.slice(1)}.` : ''
}

function nothing(listing, { topic, partition, after }) {
  const { run, complete, jumped, warnings } = listing
  if (run.running) return 'Loading…'
  if (after && run.end && warnings.length === 0) return 'There are no newer records.'
  if (!complete || warnings.length > 0) return leftOut(listing, 'No record was found. ')
  if (jumped) return 'There are no records that old.'
  const none = partition !== null ? 'This partition has no' : topic ? 'This topic has no' : 'There are no'
  return `${none} records. New ones appear here as they arrive.`
}
