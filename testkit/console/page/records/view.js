// The view of records: the list of topics, the table (or a group, or a subject), and the opened record.
import { h, make } from '../dom.js'
import { go, place, recordName, showsRecords } from './address.js'
import { newTopicButton } from './changes.js'
import { showGroup } from './group.js'
import { onEnded, showNav } from './nav.js'
import { showProblems } from './problems.js'
import { showRecord } from './record.js'
import { showSearch } from './search.js'
import { showSubject } from './subject.js'
import { showTable } from './table.js'
import { showTopic } from './topic.js'

// showRecords draws the view into element and the search form into head, and follows the address.
// It returns a function that stops it.
export function showRecords(element, head) {
  const menu = make(h('button', { type: 'button', id: 'menu', 'aria-controls': 'nav' }, 'Topics, groups and schemas')) // in a narrow window
  const nav = make(h('nav', { id: 'nav', 'aria-label': 'Topics, groups and schemas' }))
  const middle = make(h('div', { id: 'middle' }))
  const aside = make(h('aside', { id: 'opened', 'aria-label': 'The opened record' }))
  const problems = middle.appendChild(make(h('section', { id: 'problems', 'aria-label': 'Problems' })))
  element.replaceChildren(skipLink(middle), menu, nav, middle, aside)
  const main = slot(middle), side = slot(aside), stopped = new AbortController(), { signal } = stopped
  const unfold = open => menu.setAttribute('aria-expanded', open)

  function follow() {
    if (!showsRecords()) return
    const { topic, q, group, subject, record } = place(), focused = document.activeElement, row = middle.querySelector('tr.opened a')
    if (group) main.fill(`group ${group}`, into => showGroup(into, group))
    else if (subject) main.fill(`subject ${subject}`, into => showSubject(into, subject))
    else main.fill(`topic ${topic}`, into => showTopicAndTable(into, topic))
    side.fill(record && recordName(record), into => showRecord(into, record))
    problems.hidden = Boolean(q || group || subject)
    unfold(false)
    document.title = [q, group || subject || topic, 'oncelog'].filter(Boolean).join(' · ')
    if (focused.checkVisibility() && focused !== document.body) return
    const heir = record ? aside.querySelector('h2') : row // the element with the focus has gone, or is covered
    heir?.focus({ preventScroll: true })
  }

  // forget draws again what may have facts about an earlier run or a deleted topic. The table and the opened record follow the
  // deletion of their own topics.
  function forget(topics, isRestart) {
    if (isRestart) main.clear()
    if (isRestart || !topics.includes(place().record?.topic)) side.clear()
    follow()
  }

  addEventListener('hashchange', follow, { signal })
  addEventListener('keydown', closeOnEscape, { signal })
  menu.addEventListener('click', () => unfold(menu.getAttribute('aria-expanded') !== 'true'))
  nav.addEventListener('click', click => click.target.closest('a') && unfold(false))
  const stops = [
    main.clear, side.clear, showNav(nav, newTopicButton()), showSearch(head), showProblems(problems), onEnded(forget),
    () => stopped.abort(),
  ]
  follow()
  return () => {
    for (const stop of stops) stop()
    element.replaceChildren()
    head.replaceChildren()
    document.title = 'oncelog'
  }
}

function closeOnEscape(key) {
  if (key.key === 'Escape' && place().record && !key.target.closest('dialog, input, select')) go({ ...place(), record: null })
}

// skipLink returns a button that takes the keyboard past the list of topics.
function skipLink(middle) {
  const button = make(h('button', { type: 'button', id: 'skip' }, 'Skip the list of topics'))
  const first = () => middle.querySelector('#rows [tabindex="0"]') ?? middle.querySelector('.pane :is(a, button, input)')
  button.addEventListener('click', () => first()?.focus())
  return button
}

function showTopicAndTable(element, topic) {
  const head = make(h('div', { id: 'topic-head', class: !topic && 'all' })), table = make(h('div', { id: 'table' }))
  element.append(head, table)
  const stops = [showTopic(head, topic), showTable(table)]
  return () => stops.forEach(stop => stop())
}

// slot manages a part of the view that shows one thing at a time. Each thing gets an element of its own, so that a
// late response for the previous one draws nothing that is visible.
function slot(parent) {
  let shown = null, stop = null
  function fill(key, start) {
    if (key === shown) return
    stop?.()
    parent.querySelector(':scope > .pane')?.remove()
    parent.scrollTop = 0
    shown = key
    stop = key && start(parent.appendChild(make(h('div', { class: 'pane' }))))
  }
  return { fill, clear: () => fill(null) }
}
