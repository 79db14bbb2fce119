// Helpers for the lists and details of topics, groups and subjects: polling, and number formatting.
import { h, show } from '../dom.js'
import { ask } from '../server.js'

const polls = new Set()

// poll requests path() again interval ms after each response, while the tab is visible, and calls each with the newest response and the
// error of the newest request. A 404 drops the response.
// It returns { now, stop }; now sends a request immediately, and returns a promise.
export function poll(path, each, interval = 2000) {
  let timer, latest = null, generation = 0
  async function now() {
    clearTimeout(timer)
    const mine = ++generation
    const [response, error] = await ask('GET', path()).then(r => [r, null], e => [null, e])
    if (mine !== generation) return
    timer = setTimeout(wake, interval)
    latest = error?.status === 404 ? null : response ?? latest
    each(latest, error?.message ?? null)
  }
  const wake = () => document.hidden || now()
  const stop = () => {
    generation++
    clearTimeout(timer)
    polls.delete(now)
    document.removeEventListener('visibilitychange', wake)
  }
  polls.add(now)
  document.addEventListener('visibilitychange', wake)
  now()
  return { now, stop }
}

// pollAll repeats all polls now.
export const pollAll = () => Promise.all([...polls].map(now => now()))

// draw is like show, but keeps the focus on an element that has moved.
export function draw(parent, ...children) {
  const focused = document.activeElement
  show(parent, children)
  if (focused !== document.activeElement && parent.contains(focused)) focused.focus({ preventScroll: true })
}

export const query = fields => new URLSearchParams(fields).toString()

// The server sends -1 for a number that it does not know.
export const number = n => n < 0 ? 'unknown' : n.toLocaleString('en-US')
export const counted = (n, one) => `${number(n)} ${one}${n === 1 ? '' : 's'}`

export function bytes(n) {
  if (n < 1000) return n < 0 ? 'unknown' : counted(n, 'byte')
  const power = Math.min(Math.floor(Math.log10(n) / 3), 4)
  return `${Number((n / 1000 ** power).toPrecision(3))} ${['', 'kB', 'MB', 'GB', 'TB'][power]}`
}

export const byOffsets = 'Counted by offsets, so transaction markers, aborted records and compacted records can be included.'

/**
 * atMost formats a number of offsets as the upper bound of the records in them.
 * @type {(offsets: number) => string}
 */
export const atMost = offsets => `${offsets > 0 ? '≤\u202f' : ''}${number(offsets)}`

export const exactly = 'The exact number of records. Aborted records are included, and transaction markers are not.'

/**
 * lagOf formats the lag of a group, or of one of its partitions.
 * @type {(of: {lag: number, exact_lag?: boolean}) => string}
 */
export const lagOf = of => of.exact_lag ? number(of.lag) : atMost(of.lag)

// progress describes a group's lag. If error is set, a later request has failed, and the lag is shown as unknown.
export function progress(group, error) {
  if (error) return h('span', { class: 'note', title: error }, 'lag unknown')
  const uncommitted = group.uncommitted ? `No committed offset in ${counted(group.uncommitted, 'partition')} with records.` : ''
  const uncounted = uncommitted && `plus ${counted(group.uncommitted, 'partition')} without a commit` // not in the lag
  const missed = group.deleted ? `missed up to ${number(group.deleted)}` : ''
  const deleted = missed && `${counted(group.deleted, 'offset')} after its commits ${group.deleted === 1 ? 'was' : 'were'} deleted. `
  const [style, text, title] = {
    current: ['soft', 'up to date', 'No record is left after its committed offsets.'],
    behind: ['note behind',
      [`${lagOf(group)} behind`, uncounted, missed].filter(Boolean).join(', '),
      `${deleted}${group.exact_lag ? 'The records after its committed offsets.' : byOffsets} ${uncommitted}`],
    missed: ['note', missed, `${deleted}${byOffsets} ${uncommitted}`],
    partial: ['note', 'partly committed', uncommitted],
    none: ['soft', 'no commits', 'It has no committed offsets.'],
    unknown: ['note', 'lag unknown', group.error || 'The end of a log is not known, or an offset is beyond it.'],
  }[group.progress]
  return h('span', { class: style, title }, text)
}

// problem shows why a request failed. stale is whether an older response is still shown.
export const problem = (error, stale) => error &&
  h('p', { class: 'bad problem', role: 'alert', 'data-key': 'problem' }, stale ? `Not up to date: ${error}` : error)

// table describes a table that scrolls sideways when it is too wide. A heading that ends in # marks a column of numbers. Columns in
// which all cells are '' are omitted.
export function table(label, headings, rows) {
  const filled = headings.map((_, i) => rows.some(cells => cells[i] !== '')), used = (_, i) => filled[i]
  return wide(label, headings.filter(used), rows.map(cells => cells.filter(used)))
}

const wide = (label, headings, rows) => h('div',
  { class: 'wide', role: 'group', 'aria-label': label, tabindex: 0, 'data-key': label },
  h('table', {},
    h('thead', {}, h('tr', {}, headings.map(text => h('th', { class: text.endsWith('#') ? 'num' : null }, text.replace('#', ''))))),
    h('tbody', {}, rows.slice(0, maxRows).map(cells =>
      h('tr', {}, cells.map((cell, i) => h('td', { class: headings[i].endsWith('#') ? 'num' : null }, cell)))))),
  rows.length > maxRows && h('p', { class: 'soft' }, `${number(rows.length - maxRows)} more rows are not shown.`))

const maxRows = 1000
