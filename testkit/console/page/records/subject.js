// One subject of the schema registry: its versions, and the text of one.
import { h, make } from '../dom.js'
import { href } from './address.js'
import { counted, draw, poll, problem, query } from './glance.js'
import { onOverview } from './nav.js'
import { indented } from './text.js'

const kinds = { AVRO: 'Avro', PROTOBUF: 'Protobuf', JSON: 'JSON Schema' }

// showSubject draws a subject into element and keeps it current. It returns a function that stops it.
export function showSubject(element, name) {
  const facts = make(h('div', { class: 'facts' }))
  element.append(make(h('h2', {}, name)), facts)
  draw(facts, h('p', { class: 'soft' }, 'Loading…'))
  let version = 'latest', topic = null
  const stopOverview = onOverview(all => topic = all?.topics.find(t => name === `${t.name}-value` || name === `${t.name}-key`)?.name)
  const { now, stop } = poll(() => `api/subject?${query({ name, version })}`,
    (subject, error) => draw(facts, problem(error, subject), subject && describe(subject, topic)))
  facts.addEventListener('click', event => {
    const chosen = event.target.closest('[data-version]')?.dataset.version
    if (!chosen) return
    version = chosen
    now()
  })
  return () => {
    stop()
    stopOverview()
  }
}

function describe(subject, topic) {
  const versions = subject.versions ?? []
  return [
    h('p', { class: 'soft', 'data-key': 'summary' }, `${kinds[subject.type] ?? subject.type} · ${counted(versions.length, 'version')}`,
      ` · compatibility ${subject.compatibility ?? 'unknown'}`, topic && [' · topic ', h('a', { href: href({ topic }) }, topic)]),
    h('div', { class: 'buttons', role: 'group', 'aria-label': 'Versions', 'data-key': 'versions' }, versions.toReversed().map(v =>
      h('button', { type: 'button', 'data-key': v, 'data-version': v, 'aria-pressed': String(v === subject.version) }, `Version ${v}`))),
    h('h3', { 'data-key': 'title' }, `Version ${subject.version}, schema id ${subject.id}`),
    subject.references?.map(r =>
      h('p', {}, `Imports ${r.name} from `, h('a', { href: href({ subject: r.subject }) }, r.subject), `, version ${r.version}`)),
    h('pre', { class: 'mono schema', 'data-key': 'text' }, subject.type === 'PROTOBUF' ? subject.schema : indented(subject.schema ?? '')),
  ]
}
