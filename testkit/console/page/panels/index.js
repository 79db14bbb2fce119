// @ts-check
// The lists of topics and groups beside the logs, each name with its state in a few words. The list of brokers is in cluster.js.
import { isInternal, makerOf } from '../demotopics.js'
import { h } from '../dom.js'
import { View } from '../view.js'
import { amount, totalsOf } from '../totals.js'
import { plural } from '../words.js'
/** @import { Group, State, Topic } from '../types.js' */

/** @typedef {{ text: string, tone: 'soft' | 'note' | 'bad', title?: string }} Brief the state of a name, and its color */

const fewNames = 15 // more names get a filter

/**
 * index draws the lists. The list of topics has today's names also while the user looks at the past, so that nothing moves.
 * @param {View} view
 */
export function index(view) {
  /** @type {{ live: State }} */
  const { live } = view.store
  const filter = /** @type {HTMLInputElement | null} */ (document.getElementById('filter'))
  const wanted = filter?.value.trim().toLowerCase() ?? ''
  const many = live.topics.filter(t => !isInternal(t)).length + live.groups.length > fewNames
  const warnings = /** @type {State} */ (view.state).warnings ?? []
  return [
    (many || wanted !== '') &&
      h('input', { type: 'search', id: 'filter', 'data-key': 'filter', placeholder: 'Filter', 'aria-label': 'Filter topics and groups' }),
    warnings.length > 0 &&
      h(
        'details',
        { class: 'warnings note', 'data-key': 'warnings' },
        h('summary', {}, 'Not everything is shown'),
        warnings.map(text => h('p', {}, text)),
      ),
    topics(view, wanted),
    groups(view, wanted),
  ]
}

/**
 * @param {View} view
 * @param {string} wanted
 */
function topics(view, wanted) {
  const whole = view.topic ? new View(view.store, '', null) : view
  /** @type {Topic[]} */
  const all = view.store.live.topics
  /** @type {Map<string, Topic>} */
  const shown = new Map(view.state.topics.map((/** @type {Topic} */ t) => [t.name, t]))
  const item = (/** @type {string} */ name) => {
    const topic = shown.get(name)
    return row('topic', name, name, name === view.topic, topic && briefOfTopic(whole, topic))
  }
  /** @param {(topic: Topic) => unknown} test */
  const names = test =>
    all
      .filter(t => test(t) && t.name.toLowerCase().includes(wanted))
      .map(t => t.name)
      .sort()
  const own = names(t => !isInternal(t) && !makerOf(t.name))
  const absent = view.topic && !all.some(t => t.name === view.topic) // lanes.js says that it does not exist
  return section('Topics', all.filter(t => !isInternal(t)).length, [
    h('ul', { 'data-key': 'own' }, row('topic', '', 'All topics', !view.topic), absent && item(view.topic), own.map(item)),
    folder(
      'demo or lesson topic',
      names(t => makerOf(t.name)),
      view.topic,
      item,
    ),
    folder('internal topic', names(isInternal), view.topic, item),
  ])
}

/**
 * @param {View} view
 * @param {string} wanted
 */
function groups(view, wanted) {
  /** @type {Group[]} */
  const all = view.state.groups
  const shown = all.filter(g => g.id.toLowerCase().includes(wanted))
  const item = (/** @type {Group} */ g) => row('group', g.id, g.id || '(no name)', false, briefOfGroup(g))
  const none = view.isUnread('__consumer_offsets') ? 'Not known.' : 'No groups yet.'
  return section('Groups', all.length, all.length ? h('ul', {}, shown.map(item)) : h('p', { class: 'soft' }, none))
}

/** @type {(title: string, count: number, items: unknown) => unknown} */
export const section = (title, count, items) =>
  h(
    'section',
    { 'data-key': title, 'aria-label': title },
    h('h2', {}, title, count > 0 && h('span', {}, ` ${count}`)),
    h('div', { class: 'items' }, items),
  )

/** @type {(title: string, names: string[], chosen: string, item: (name: string) => unknown) => unknown} */
const folder = (title, names, chosen, item) =>
  names.length > 0 &&
  h(
    'details',
    { 'data-key': title, open: names.includes(chosen) },
    h('summary', { class: 'soft' }, plural(names.length, title)),
    h('ul', {}, names.map(item)),
  )

/** @type {(action: string, name: string, label: string, current: boolean, brief?: Brief) => unknown} */
const row = (action, name, label, current, brief) =>
  h(
    'li',
    { 'data-key': `:${name}` },
    h(
      'button',
      { type: 'button', 'data-do': action, 'data-arg': name, 'aria-current': current },
      h('span', { class: 'name', title: label }, label),
      ' ',
      brief && h('span', { class: brief.tone, title: brief.title }, brief.text),
    ),
  )

/**
 * briefOfTopic returns the worst problem of a topic, or else the number of its records.
 * @param {View} view of all topics
 * @param {Topic} topic
 * @returns {Brief}
 */
function briefOfTopic(view, topic) {
  const { partitions } = topic
  const c = totalsOf(view, [topic])
  if (c.lost) return { text: `${c.lost} lost`, tone: 'bad' }
  if (partitions.some(p => p.leader < 0)) return { text: 'no leader', tone: 'bad' }
  if (c.duplicates) return { text: plural(c.duplicates, 'duplicate'), tone: 'note', title: 'Among the records that were checked' }
  if (partitions.some(p => p.hw < 0 || !view.isLed(p))) return { text: 'unknown', tone: 'note' }
  if (partitions.some(p => p.lso < p.hw)) return { text: 'in transaction', tone: 'note', title: 'A transaction is open.' }
  if (c.omitted) return { text: 'unknown', tone: 'note', title: 'Not all partitions are shown.' }
  if (c.uncounted) return { text: '', tone: 'soft' }
  return { text: amount(c, c.stored), tone: 'soft', title: c.atMost ? 'Records, counted by their offsets' : 'Stored records' }
}

/**
 * briefOfGroup says whether a group is rebalancing, or else how many members it has. Only the view of records has its lag.
 * @param {Group} group
 * @returns {Brief}
 */
function briefOfGroup({ state, members }) {
  if (/Rebalance$|^Reconciling$|^Assigning$/.test(state)) return { text: 'rebalancing', tone: 'note' }
  return { text: members.length > 0 ? plural(members.length, 'member') : 'no members', tone: 'soft' }
}
