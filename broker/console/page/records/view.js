// The view of records: the list of topics, the table (or a group, or a subject), and the opened record.
import { h, make, show } from '../dom.js'
import { place, recordName, showsRecords } from './address.js'
import { newTopicButton } from './changes.js'
import { showGroup } from './group.js'
import { showNav } from './nav.js'
import { showSubject } from './subject.js'
import { showTopic } from './topic.js'

// showRecords draws the view into element and the search form into head, and follows the address.
// It returns a function that stops it.
export function showRecords(element, head) {
  const nav = make(h('nav', { id: 'nav', 'aria-label': 'Topics, groups and schemas' }))
  const middle = make(h('div', { id: 'middle' }))
  const aside = make(h('aside', { id: 'opened', 'aria-label': 'The opened record' }))
  element.replaceChildren(nav, middle, aside)
  const main = slot(middle), side = slot(aside)

  function follow() {
    if (!showsRecords()) return
    const { topic, group, subject, record } = place()
    if (group) main.fill(`group ${group}`, into => showGroup(into, group))
    else if (subject) main.fill(`subject ${subject}`, into => showSubject(into, subject))
    else main.fill(`topic ${topic}`, into => showTopicAndTable(into, topic))
    side.fill(record && recordName(record), into => heading(into, recordName(record)))
  }

  const stops = [main.clear, side.clear, showNav(nav, newTopicButton())]
  addEventListener('hashchange', follow)
  follow()
  return () => {
    removeEventListener('hashchange', follow)
    for (const stop of stops) stop()
    element.replaceChildren()
    head.replaceChildren()
  }
}

function showTopicAndTable(element, topic) {
  const head = make(h('div', { id: 'topic-head' }))
  element.append(head)
  return showTopic(head, topic)
}

function heading(element, text) {
  show(element, h('h2', {}, text))
  return () => {}
}

// slot manages a part of the view that shows one thing at a time. Each thing gets an element of its own, so that a
// late response for the previous one draws nothing that is visible.
function slot(parent) {
  let shown = null, stop = null
  function fill(key, start) {
    if (key === shown) return
    stop?.()
    parent.replaceChildren()
    parent.scrollTop = 0
    shown = key
    stop = key && start(parent.appendChild(make(h('div', { class: 'pane' }))))
  }
  return { fill, clear: () => fill(null) }
}
