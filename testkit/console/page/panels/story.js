// The list of events in words, newest first, and the details of the selected item.
import { h } from '../dom.js'
import { linesOf, withoutMemberIds } from '../lines.js'
import { pageOf } from '../paging.js'
import { userOf, writerOf } from '../producers.js'
import { apiName, clock, errorMeaning, errorName, plural, records } from '../words.js'
import { why } from '../why.js'
import { cellOf, rowsOf } from './shares.js'

const maxLines = 40, maxSteps = 100
const allEvents = 3000 // up to this number, the page has each event; see history in feed.js

export function story(view) {
  const lines = linesOf(view.story()).slice(-maxLines).reverse()
  if (lines.length === 0) return h('p', { class: 'soft' }, view.store.last > allEvents ? 'Nothing special among the newest events.' : 'No events yet.')
  const plain = withoutMemberIds(view.events, view.state.groups)
  const time = e => h('time', {}, clock(e.at).slice(0, 8))
  const one = e => h('li', { 'data-key': e.n, class: toneOf([e]) },
    h('button', { type: 'button', 'data-do': 'choose', 'data-arg': aboutOf(e), 'aria-pressed': String(view.chosen === aboutOf(e)) },
      time(e), h('span', {}, breakable(plain(e.text)))))
  const series = ({ text, events }) => h('li', { 'data-key': `from ${events[0].n}`, class: toneOf(events) },
    h('details', {},
      h('summary', {}, time(events.at(-1)), h('span', {}, breakable(plain(text)), ' ', h('u', {}, plural(events.length, 'step')))),
      h('ol', {}, events.length > maxSteps && h('li', { class: 'soft' }, `The newest ${maxSteps}:`), events.slice(-maxSteps).map(one))))
  const list = h('ol', { class: 'story' }, lines.map(line => line.events.length > 1 ? series(line) : one(line.events[0])))
  return view.store.last > allEvents ? [list, h('p', { class: 'soft partial' }, 'Older events can be missing.')] : list
}

// breakable lets a line break between the words of a long name, such as share.auto.offset.reset=earliest.
const breakable = text => text.split(/(?<=\S{12}[._=])(?=\w)/).map((part, i) => [i > 0 && h('wbr'), part])

// toneOf returns the classes of a line: the kind of its events, and whether a broker or a member of a group has failed.
function toneOf(events) {
  const failed = e => e.kind === 'group' ? e.action === 'expire' : e.kind === 'broker' && /^(killed|paused|isolated)$/.test(e.state)
  return `told-${events[0].kind}${events.some(failed) ? ' failure' : ''}`
}

// aboutOf returns the item that a click on an event's line selects.
const aboutOf = e => e.about ?? `event ${e.n}`

// details explains the selected batch, request or event, with its fields below.
export function details(view) {
  const [kind, ...rest] = (view.chosen ?? '').split(' ')
  return kinds[kind]?.(view, rest.join(' ')) ?? null
}

const kinds = {
  event(view, n) {
    const e = view.events.find(e => e.n === Number(n))
    return e && [words(e.text, why(view.store, view.chosen, `event:${n}`)), login(e), fold([e]), back(e.n)]
  },
  exchange(view, key) {
    const x = view.exchanges().find(x => x.key === key)
    if (!x) return null
    const said = why(view.store, view.chosen, `request:${x.events.map(e => e.n)}`)
    return [words((x.batch ?? x.events[0]).text, said), login(x), fold(x.events), back(x.n)]
  },
  batch(view, name) {
    const p = view.partitions().find(one => name.startsWith(`${one.name}/`)), isIt = b => name === `${p.name}/${b.base}`
    if (!p) return null
    const { batches } = p.batches.some(isIt) ? p : pageOf(view, p), b = batches.find(isIt)
    return b && batch(view, { ...p, batches }, b)
  },
}

// batch draws the details of a batch. It requests the server's explanation for the present, or for a batch that a finding marks; for
// the past, the page uses its own text.
function batch(view, p, b) {
  const copies = [view.copied(p, b), b.copies?.length, b.mistaken], shared = rowsOf(view, p).map(row => cellOf(view, row, b).key)
  const known = [p.leader_epoch, b.outcome, b.last < p.hw, b.last < p.lso, view.resent(p, b), copies, shared].join()
  const about = `${p.topic}:${p.partition}@${!view.store.live.saved && b.copies ? b.copies[0].offset : b.base}`
  const said = view.store.at === null || view.mark(p, b) ? why(view.store, view.chosen, about, known) : null
  // The console remembers a duplicate longer than the brokers keep the events from which the server explains it.
  const isForgotten = (b.copies || view.copied(p, b) > 0) && said?.retry_unknown
  return [
    words(short(view, p, b), isForgotten ? null : said),
    login({ client: writerOf(p, b), principal: userOf(p, b) }),
    b.records && h('ol', { class: 'records' }, b.records.map(r => h('li', {}, h('span', { class: 'soft' }, `${r.offset} `), r.key && h('b', {}, `${r.key} `), r.value))),
    fold([{ ...b, records: undefined, copies: view.twin(p, b)?.at }]),
  ]
}

// short returns the page's own text for a batch, which matches the start of the server's explanation.
function short(view, p, b) {
  const twin = view.twin(p, b)
  if (twin) return `A duplicate of offset ${twin.of}`
  if (b.control) return `The marker of ${view.state.transactions.find(t => t.pid === b.pid)?.id ?? `producer ${b.pid}`}'s ${b.control}`
  const client = view.events.findLast(e => e.kind === 'append' && e.offset === b.base && e.topic === p.topic && e.partition === p.partition)?.client
  const text = `${records(b.base, b.last)}${client ? ` from ${client}` : ''}`
  return text[0].toUpperCase() + text.slice(1)
}

const words = (short, said) => [
  h('p', { id: 'why' }, said?.text ?? `${short}.`),
  said?.do && h('p', {}, h('b', {}, 'What to do: '), said.do),
]

// login names the client's user, if it has logged in.
const login = ({ client, principal }) => principal && h('p', { class: 'login' }, `${client || 'The client'} is logged in as `, h('b', {}, principal), '.')

const fold = all => h('details', {}, h('summary', {}, 'All fields'), all.map(one => [all.length > 1 && h('h4', {}, one.kind), meaning(one), fields(one)]))

const meaning = e => e.code > 0 && h('p', { class: 'bad' }, `${errorName(e.code)}: ${errorMeaning(e.code)}`)

// names maps the fields of batches and events to their labels. Other fields are shown under their own names.
const names = {
  n: 'event', at: 'time', node: 'broker', api: 'request', code: 'error', took_us: 'took (µs)', correlation: 'correlation id',
  base: 'first offset', last: 'last offset', offset: 'first offset', last_offset: 'last offset', pid: 'producer id', epoch: 'producer epoch',
  seq: 'first sequence number', last_seq: 'last sequence number', want_seq: 'expected sequence number', leader_epoch: 'leader epoch',
  txn: 'in a transaction', txid: 'transactional id', crc: 'checksum', control: 'marker', principal: 'logged in as', hw: 'high watermark', lso: 'last stable offset', leo: 'log end offset', from: 'state before',
}

const formats = { api: apiName, code: errorName, at: clock }
const value = (name, v) => formats[name]?.(v) ?? (v === true ? 'yes' : v === false ? 'no' : String(v))

const fields = x => h('dl', {}, Object.entries(x).filter(([, v]) => v !== undefined && v !== null && v !== -1).map(([k, v]) => [h('dt', {}, names[k] ?? k), h('dd', {}, value(k, v))]))

const back = n => h('button', { type: 'button', 'data-do': 'seek', 'data-arg': n }, 'Show the cluster at that time')
