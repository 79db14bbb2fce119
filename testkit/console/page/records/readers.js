// The readers of the opened record: to whom the brokers have sent it, and which groups have committed past it.
import { h } from '../dom.js'
import { href } from './address.js'
import { counted, number } from './glance.js'

const maxReaders = 100
const maxPoints = 4

/**
 * advice returns a paragraph with what the user should do, if there is a text.
 * @param {string} [text]
 */
export const advice = text => text && h('p', {}, h('b', {}, 'What to do: '), text, text.endsWith('.') ? '' : '.')

const readings = {
  passed: ['', 'has committed past it'], past: ['', 'has committed past it'],
  began_past: ['note', 'is past it, but may have begun after it'],
  before: ['note', 'has not committed it yet'], none: ['note', 'has not committed it'],
  set: ['', 'has an offset past it, set from outside the group'], rewound: ['note', 'was past it, and was moved back'],
  skipped: ['note', 'began after it'], unknown: ['note', 'may or may not have read it'],
}
const shareReadings = {
  past: ['', 'is past it'], before: ['note', 'has not delivered it yet'], none: ['note', 'has not delivered it'],
  available: ['note', 'will deliver it again'], acquired: ['note', 'has delivered it, and waits for the result'],
  acknowledged: ['good', 'has accepted it'], archived: ['bad', 'has given it up'], archiving: ['bad', 'has given it up'],
}
const readingOf = g => g.type === 'share' && shareReadings[g.state] || readings[g.state] || ['note', `has it as ${g.state}`]

const waits = g => g.members === 0 && ['before', 'rewound', 'none', 'available'].includes(g.state)

/**
 * readersOf joins the groups of a history with its deliveries. Those that were sent an aborted record come first, then those that
 * were sent it again or never.
 * @param {object} history the response of /api/history
 * @returns {{key: string, name: string, group?: object, sent?: object, transaction: string}[]} with the state of the record's transaction
 */
function readersOf({ groups, sent, transaction }) {
  const all = new Map(groups.map(group => [`:${group.name}`, { name: group.name, group }]))
  for (const to of sent?.readers ?? []) {
    const key = to.group ? `:${to.group}` : `client:${to.client}`
    all.set(key, { ...all.get(key), name: to.group ?? `Client ${to.client ?? 'without an id'}`, sent: to })
  }
  const rank = r => r.sent?.aborted ? -1 : r.sent && !r.sent.group ? 2 : ['again', 'never'].includes(r.sent?.state) ? 0 : 1
  return [...all].map(([key, r]) => ({ key, ...r, transaction: transaction.state })).sort((a, b) => rank(a) - rank(b))
}

/**
 * verdictOf returns the style and the words that follow a reader's name. Only a record that is known to have been sent once is green,
 * and only if its transaction, if it has one, is committed.
 * @param {{group?: object, sent?: object, transaction: string}} reader
 * @returns {[string, string]}
 */
function verdictOf({ group, sent, transaction }) {
  if (sent?.aborted) return ['bad', 'was sent this aborted record with read_uncommitted']
  if (transaction === 'aborted' && sent?.times) return ['', 'asked for read_committed, so it should discard it']
  if (transaction === 'aborted' && sent?.state === 'never') return ['', 'was never sent it']
  const [style, words] = deliveryOf(group, sent)
  if (transaction === 'open' && sent?.times) return [style === 'bad' ? style : 'note', `${words}, although it may still be aborted`]
  return [style === 'good' && !['none', 'committed'].includes(transaction) ? '' : style, words]
}

/**
 * deliveryOf is like verdictOf, but ignores the record's transaction.
 * @param {object} [group]
 * @param {object} [sent]
 * @returns {[string, string]}
 */
function deliveryOf(group, sent) {
  const [style, words] = group ? readingOf(group) : ['note', 'may or may not have been sent it']
  const committed = group?.type !== 'share' && ['passed', 'past', 'began_past'].includes(group?.state)
  const outcome = !group || group.state === 'unknown' ? '' : `, and ${committed ? readings.past[1] : words}`
  const often = sent?.times === 2 ? 'twice' : `${number(sent?.times ?? 0)} times`
  switch (sent?.state) {
    case 'again': return [sent.group ? 'bad' : '', `was sent it at least ${often}${outcome}`]
    case 'once': return [committed ? 'good' : group ? style : '', `was sent it once${outcome}`]
    case 'never': return ['bad', 'was never sent it']
    case 'not-yet': return ['note', 'has not been sent it yet']
  }
  return sent?.times ? [style === 'bad' ? style : '', `was sent it at least once${outcome}`] : [style === 'good' ? '' : style, words]
}

/**
 * readerPoints returns a short line for each of the first readers.
 * @param {object} history
 * @returns {{key: string, text: Array}[]}
 */
export function readerPoints(history) {
  const { held } = history.transaction, all = readersOf(history).filter(r => !held || r.sent?.state !== 'not-yet')
  const points = all.slice(0, maxPoints).map(r => {
    const [style, words] = verdictOf(r)
    const idle = r.group && waits(r.group) && r.sent?.state !== 'never' && h('span', { class: 'soft' }, ': no consumer runs')
    return { key: r.key, text: [h('u', {}, r.name), ' ', h('span', { class: style }, words), idle] }
  })
  if (held) points.unshift({ key: 'held', text: [h('u', { class: 'note' }, 'read_committed consumers wait for an open transaction')] })
  return all.length > maxPoints ? [...points, { key: 'more', text: [h('u', {}, counted(all.length - maxPoints, 'more reader'))] }] : points
}

/** @param {{key: string, name: string, group?: object, sent?: object, transaction: string}} reader */
function line(reader) {
  const { key, name, group, sent } = reader, [style, words] = verdictOf(reader), repeatsVerdict = sent?.state === 'not-yet'
  return h('li', { 'data-key': key },
    h('p', {}, group ? h('a', { class: 'verdict-word', href: href({ group: name }) }, name) : h('b', {}, name), ' ',
      h('span', { class: `${style} verdict-word` }, words)),
    sent && !repeatsVerdict && h('p', {}, sent.text), group && h('p', { class: 'soft' }, group.text),
    advice(sent?.aborted ? sent.do : group?.do ?? sent?.do))
}

/**
 * describeReaders returns the contents of the section about the record's readers.
 * @param {object} history
 * @param {object | null} overview
 * @returns {Array}
 */
export function describeReaders(history, overview) {
  const all = readersOf(history), listed = new Set(all.map(r => r.key))
  const others = overview?.groups.filter(g => !listed.has(`:${g.name}`)).map(g => g.name) ?? []
  return [
    history.transaction.held && [h('p', { class: 'note' }, history.transaction.text), advice(history.transaction.do)],
    all.length > 0 && h('ul', {}, all.slice(0, maxReaders).map(line)),
    all.length > maxReaders && h('p', { class: 'note' }, `${counted(all.length - maxReaders, 'more reader')} not shown.`),
    history.sent?.text && h('p', { class: history.sent.complete ? '' : 'note' }, history.sent.text),
    !history.all_groups ? h('p', { class: 'note' }, 'Some groups may be missing: a broker is down, or the console lacks a permission.')
      : !all.length && h('p', {}, 'No group has offsets or members in this topic.'),
    others.length > 0 && h('p', { class: 'soft' }, `No offsets in this topic: ${others.slice(0, 5).join(', ')}`,
      others.length > 5 ? ` and ${counted(others.length - 5, 'more group')}.` : '.'),
    all.length > 0 && h('p', { class: 'soft small' },
      'Neither a delivery nor a commit proves that the record was processed: consumers fetch ahead, and can skip records.'),
  ]
}
