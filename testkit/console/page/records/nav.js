// The list of topics, groups and schemas, and the overview behind it, which other modules share.
import { h, make } from '../dom.js'
import { noteRun } from '../restart.js'
import { href, place } from './address.js'
import { atMost, byOffsets, counted, draw, exactly, number, poll, pollAll, problem, progress } from './glance.js'

const maxListed = 1000 // of each kind; the filter finds the others
const listeners = new Set()
let polling = null, latest = null, failure = null

// onOverview calls back with each /api/overview, and with the error if a request has failed since. The overview is null
// until the first request succeeds. It returns a function that stops the calls.
export function onOverview(each) {
  const listener = () => each(latest, failure)
  listeners.add(listener)
  polling ??= poll(() => 'api/overview', (overview, error) => {
    [latest, failure] = [overview, error]
    if (!error) noteRun(overview)
    for (const one of [...listeners]) one()
  })
  if (latest || failure) queueMicrotask(() => listeners.has(listener) && listener())
  return () => {
    listeners.delete(listener)
    if (listeners.size) return
    polling?.stop()
    polling = latest = failure = null
  }
}

// onEnded calls back when topics have been deleted, with their names, and with whether oncelog has been restarted.
// It returns a function that stops the calls.
export function onEnded(each) {
  let last = null
  return onOverview(all => {
    const before = last, ids = new Map(all?.topics.map(t => [t.name, t.id]))
    last = all ?? last
    if (!before || !all) return
    const topics = before.topics.filter(t => !ids.has(t.name) || ids.get(t.name) !== t.id).map(t => t.name)
    if (topics.length > 0 || all.run !== before.run) each(topics, all.run !== before.run)
  })
}

// overview returns a promise of the latest /api/overview.
export const overview = () => new Promise((resolve, reject) => {
  const stop = onOverview((found, error) => {
    stop()
    if (found) resolve(found)
    else reject(new Error(error))
  })
})

// refresh reloads the overview, and the topic, group or history that is shown.
export const refresh = pollAll

// showNav draws the list into element, with buttons beside its filter, and keeps it current. It returns a function that stops it.
export function showNav(element, buttons) {
  const filter = make(h('input',
    { type: 'search', placeholder: 'Filter', 'aria-label': 'Filter topics, groups and schemas by name' }))
  const lists = make(h('div', { class: 'lists' }))
  element.append(make(h('div', { class: 'filter' })), lists)
  element.querySelector('.filter').append(filter, buttons)
  let revealed = null
  function redraw() {
    draw(lists, problem(failure, latest),
      latest ? sections(latest, filter.value.trim().toLowerCase()) : !failure && h('p', { class: 'soft' }, 'Loading…'))
    const current = lists.querySelector('[aria-current]')
    if (!current || current.href === revealed) return
    revealed = current.href
    current.closest('details')?.setAttribute('open', '')
    current.scrollIntoView({ block: 'nearest' })
  }
  filter.addEventListener('input', redraw)
  addEventListener('hashchange', redraw)
  const stop = onOverview(redraw)
  redraw()
  return () => {
    removeEventListener('hashchange', redraw)
    stop()
  }
}

function sections(all, wanted) {
  const at = place(), matches = one => one.name.toLowerCase().includes(wanted)
  const chosen = at.group ? { group: at.group } : at.subject ? { subject: at.subject } : { topic: at.topic }
  const item = (kind, name, label, beside) => h('li', { 'data-key': `:${name}` },
    h('a', { href: href({ [kind]: name }), 'aria-current': chosen[kind] === name ? 'page' : null },
      h('span', { class: 'name', title: label }, label), ' ', beside))
  const records = (n, count) => count >= 0 ? h('span', { class: 'soft', title: exactly }, number(count))
    : h('span', { class: n < 0 ? 'note' : 'soft', title: n < 0 ? 'A leader did not return its offsets.' : byOffsets }, atMost(n))
  const topic = t => item('topic', t.name, t.name, records(t.records, t.count))
  const own = all.topics.filter(t => !t.internal), internal = all.topics.filter(t => t.internal && matches(t))
  const groups = all.groups.filter(matches), subjects = all.subjects.filter(matches), topics = own.filter(matches)
  const none = text => wanted ? 'No name matches.' : text
  return [
    all.warnings.length > 0 && h('details', { class: 'warnings note', 'data-key': 'warnings' },
      h('summary', {}, 'Some of this is not known'), all.warnings.map(text => h('p', {}, text))),
    section('Topics', own.length, [
      list(topics, topic, !wanted && item('topic', '', 'All topics', records(total(own, 'records'), total(own, 'count')))),
      !topics.length && !(wanted && internal.length) && remark(none('No topics yet.')),
      internal.length > 0 && h('details', { 'data-key': 'internal' },
        h('summary', { class: 'soft' }, counted(internal.length, 'internal topic')), list(internal, topic)),
    ]),
    section('Groups', all.groups.length, [
      list(groups, g => g.name ? item('group', g.name, g.name, progress(g, failure))
        : h('li', {}, remark(['A group without a name: ', progress(g, failure)]))),
      !all.all_groups ? remark('Some groups may be missing.', 'note') : !groups.length && remark(none('No groups yet.')),
    ]),
    section('Schemas', all.subjects.length, [
      list(subjects, s => item('subject', s.name, s.name, s.version > 0 && h('span', { class: 'soft' }, `v${s.version}`))),
      all.registry === 'none' ? remark(['No schema registry. Start with ', h('code', {}, '--schema-registry'), '.'])
        : all.registry === 'failed' ? remark('The schema registry could not be read.', 'note')
          : !subjects.length && remark(none('No schemas yet.')),
    ]),
  ]
}

// total adds up a field of topics. It returns -1 if one of them is not known.
export const total = (topics, field) => topics.some(t => t[field] < 0) ? -1 : topics.reduce((sum, t) => sum + t[field], 0)

const remark = (text, style = 'soft') => h('p', { class: style }, text)

const section = (title, count, children) => h('section', { 'data-key': title, 'aria-label': title },
  h('h3', {}, title, count > 0 && h('span', {}, ` ${number(count)}`)), h('div', { class: 'items' }, children))

const list = (all, item, first) => [
  h('ul', { 'data-key': 'list' }, first, all.slice(0, maxListed).map(item)),
  all.length > maxListed && remark(`${number(all.length - maxListed)} more: filter by name to find them.`),
]
