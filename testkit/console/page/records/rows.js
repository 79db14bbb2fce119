// The rows of the table of records.
import { h } from '../dom.js'
import { href, recordName } from './address.js'
import { labelOf, shown } from './readable.js'
import { dayOf, fromMatch, highlighted, oneLine, patternOf, timeOf } from './text.js'

// rows returns the table. twins maps a record to the earlier one with the same key and value.
export function rows(records, where, twins) {
  const opened = where.record && recordName(where.record), today = dayOf(Date.now())
  const look = {
    where, opened, pattern: patternOf(where.q), dated: records.some(r => dayOf(r.timestamp) !== today),
    stop: records.find(r => recordName(r) === opened) ?? records[0], // the one row that the Tab key reaches
  }
  const column = (name, text) => h('th', { scope: 'col', class: name }, text)
  return h('table', { id: 'rows', class: look.dated ? 'dated' : null, 'data-key': 'rows', 'aria-label': 'Records, newest first' },
    h('thead', {}, h('tr', {},
      column('time', 'Time'), !where.topic && column('topic', 'Topic'), column('at', 'Partition @ offset'),
      column('key', 'Key'), column('value', 'Value'))),
    h('tbody', {}, records.map(record => row(record, twins.get(record), look))))
}

function row(record, twin, { where, opened, pattern, dated, stop }) {
  const name = recordName(record), day = dated && dayOf(record.timestamp)
  const link = { href: href({ ...where, record }), tabindex: record === stop ? 0 : -1, 'aria-current': name === opened && 'true' }
  return h('tr', { 'data-key': name, 'data-state': record.state, class: name === opened ? 'opened' : null },
    h('td', { class: 'time' }, h('a', link, day && h('span', { class: 'soft' }, `${day} `), timeOf(record.timestamp))),
    !where.topic && h('td', { class: 'topic', title: record.topic }, record.topic),
    h('td', { class: 'at' }, h('span', { class: 'soft' }, `${record.partition} @ `), record.offset),
    h('td', { class: 'key', title: record.key && shown(record.key).text },
      record.key ? text(record.key, pattern) : h('span', { class: 'soft' }, '–')),
    h('td', { class: 'value' },
      marks(record), twin && same(record, twin), foundHeader(record, pattern),
      record.value && h('span', { class: 'text' }, text(record.value, pattern))))
}

function text(part, pattern) {
  if (part.text === '') return h('span', { class: 'soft' }, '(empty)')
  const form = shown(part), label = labelOf(part) && h('span', { class: 'soft', title: part.error }, `${labelOf(part)} `)
  return [label, highlighted(fromMatch(`${form.from > 0 ? '…' : ''}${oneLine(form.text)}`, pattern), pattern), form.cut && '…']
}

const badge = (kind, title, text) => h('span', { class: `badge ${kind}`, title }, text)

// marks returns the badges that a record has wherever it is shown.
export const marks = ({ state, value }) => [
  state === 'aborted' && badge('bad', 'Its transaction was aborted. Consumers with read_committed skip it.', 'aborted'),
  state === 'open' && badge('note', 'Its transaction is open. Consumers with read_committed cannot read it yet.', 'open'),
  !value && badge('soft', 'It has no value. In a compacted topic, it deletes its key.', 'tombstone'),
]

function same(record, twin) {
  const title = `It has the same key and value as partition ${twin.partition}, offset ${twin.offset}. ` +
    'Open it to see whether it is a duplicate.'
  return badge('note same', title, `same as ${twin.partition === record.partition ? '' : `${twin.partition} @ `}${twin.offset}`)
}

// foundHeader shows the header that matches, if neither key nor value explains why the record was found.
function foundHeader({ key, value, headers }, pattern) {
  if (!pattern || [key, value].some(part => part && shown(part).text.search(pattern) >= 0)) return null
  const line = (headers ?? []).map(one => oneLine(`${one.key}: ${one.value ? shown(one.value).text : ''}`))
    .find(line => line.search(pattern) >= 0)
  return line && h('span', { class: 'in-header' }, h('span', { class: 'soft' }, 'header '), highlighted(fromMatch(line, pattern), pattern))
}
