// The opened record: its key, value and headers, with its history below.
import { copy } from '../clipboard.js'
import { h, make, show } from '../dom.js'
import { ask } from '../server.js'
import { href, hrefInLog, place, showsRecords } from './address.js'
import { recordButtons } from './changes.js'
import { counted, number } from './glance.js'
import { headerList, linkToOriginal } from './headers.js'
import { showHistory } from './history.js'
import { overview } from './nav.js'
import { isInteger, shown } from './readable.js'
import { marks } from './rows.js'
import { dayOf, hexDump, hexOf, highlighted, indented, patternOf, timeOf, visible } from './text.js'

const maxText = 200_000 // characters that are drawn; Copy has all
const maxHex = 16_384 // bytes
const maxHeaders = 200
const settleEvery = 2000 // polling interval in ms for an open transaction

const formats = { json: 'JSON', avro: 'Avro', protobuf: 'Protobuf', 'json-schema': 'JSON Schema', text: 'text', bytes: 'binary' }
const steps = { escapes: 'unescaped', dates: 'dates as text' }

// showRecord draws the record { topic, partition, offset } into element. It returns a function that stops it.
export function showRecord(element, { topic, partition, offset }) {
  const add = id => element.appendChild(make(h('div', { id })))
  const [title, brief, body, buttons, history] = ['record-title', 'record-brief', 'record-body', 'record-buttons', 'history'].map(add)
  const hex = new Set() // the parts that are shown in hex
  let record = null, failure = '', replaced = false, copied = '', timer = 0, stopped = false, stopHistory = null, subjects = []

  function draw() {
    if (!showsRecords()) return
    const look = { hex, copied, topic, subjects, pattern: patternOf(place().q) }
    show(title, head({ topic, partition, offset }, record))
    show(body, failure && h('p', { class: 'bad', role: 'alert' }, failure),
      replaced && !failure && h('p', { class: 'note', role: 'status' },
        'The record that you opened was deleted, and another one now has its offset. This is the new record.'),
      record && content(record, look))
  }

  // load reads the record, and starts a new history if it has changed. It reports whether the record that is shown is stored.
  async function load() {
    const path = `api/record?${new URLSearchParams({ topic, partition, offset })}`
    const [found, error] = await ask('GET', path).then(r => [r, null], e => [null, e.message])
    if (stopped) return false
    const before = record, other = Boolean(before && found) && identity(before) !== identity(found)
    record = found ?? before
    replaced ||= other
    failure = found ? '' : `${before ? 'This record was deleted, or cannot be read now' : 'The record could not be read'}: ${error}`
    draw()
    settleLater()
    if (found && (!before || other || before.state !== found.state)) {
      buttons.replaceChildren(recordButtons(record))
      stopHistory?.()
      stopHistory = showHistory(history, record, brief, load)
    }
    return Boolean(found)
  }

  function settleLater() {
    clearTimeout(timer)
    if (record?.state === 'open') timer = setTimeout(() => document.hidden ? settleLater() : load(), settleEvery)
  }

  body.addEventListener('click', async ({ target }) => {
    const { part, does } = target.closest('[data-does]')?.dataset ?? {}
    if (does === 'hex' && !hex.delete(part)) hex.add(part)
    if (does) copied = does === 'copy' ? `${part} ${await copy(textOf(record, part, hex.has(part)))}` : ''
    if (does) draw()
  })
  addEventListener('hashchange', draw)
  draw()
  load()
  overview().then(cluster => {
    subjects = cluster.subjects?.map(subject => subject.name) ?? []
    if (!stopped) draw()
  }, () => {}) // the list of topics shows the error
  return () => {
    stopped = true
    clearTimeout(timer)
    removeEventListener('hashchange', draw)
    stopHistory?.()
  }
}

const identity = r => JSON.stringify([r.timestamp, r.digest, r.producer_id, r.sequence, r.headers])

const head = ({ topic, partition, offset }, record) => [
  h('h2', { tabindex: -1 }, topic),
  h('a', { id: 'close-record', class: 'button', href: href({ ...place(), record: null }), title: 'Close (Esc)' }, 'Close'),
  h('p', { class: 'soft' }, `Partition ${partition}, offset ${offset}`,
    record && [h('br'), h('span', { class: 'when' }, `Timestamp ${dayOf(record.timestamp)} ${timeOf(record.timestamp)}`), ' '],
    record && marks(record)),
  record && h('p', {}, h('a', { href: hrefInLog(record) }, 'Show in the log')),
]

function content(record, look) {
  const headers = record.headers ?? [], all = headers.length + (record.more_headers ?? 0)
  return [
    section('key', record.key, look, 'This record has no key.'),
    section('value', record.value, look, 'This record has no value: it is a tombstone.'),
    headers.length > 0 && h('section', { 'data-part': 'headers' },
      h('div', { class: 'part' }, h('h3', {}, 'Headers'), copyButton('headers', look)),
      linkToOriginal(record), headerList(headers.slice(0, maxHeaders), look.pattern),
      headers.length > maxHeaders && h('p', { class: 'note' }, `The first ${maxHeaders} of ${number(all)} headers are shown.`)),
  ]
}

const soft = text => h('span', { class: 'soft' }, text)

function section(name, part, look, absent) {
  const title = h('h3', {}, name === 'key' ? 'Key' : 'Value')
  if (!part) return h('section', { 'data-part': name }, title, h('p', { class: 'soft' }, absent))
  const form = shown(part), binary = form.format === 'bytes', inHex = binary || look.hex.has(name)
  const schema = part.schema_header ? 'schema in a header' : part.schema_id > 0 && `schema id ${part.schema_id}`
  const about = [
    !isInteger(part) && (formats[form.format] ?? form.format), schema, ...(form.steps ?? []).map(step => steps[step] ?? step),
    counted(part.size, 'byte'),
  ]
  const subject = schema && look.subjects.find(one => one === `${look.topic}-${name}`)
  const text = inHex ? '' : laidOut(form), shortened = inHex ? part.size > maxHex : form.cut || text.length > maxText
  return h('section', { 'data-part': name },
    h('div', { class: 'part' }, title, soft(about.filter(Boolean).join(' · ')),
      !binary && button(name, 'hex', { 'aria-pressed': String(inHex) }, 'Hex'),
      copyButton(name, look)),
    subject && h('p', {}, h('a', { href: href({ subject }) }, `Versions of ${subject}`)),
    part.error && h('p', { class: 'note' }, `Not decoded: ${part.error}`),
    h('pre', { tabindex: 0, role: 'group', 'aria-label': name },
      inHex ? hexDump(atob(part.base64 ?? '').slice(0, maxHex)) : drawn(text, look),
      !inHex && isInteger(part) && soft(`  hex ${hexOf(atob(part.base64), ' ')}`)), // that it is an integer is a guess
    shortened && h('p', { class: 'note' }, 'Only the start is shown.'))
}

// laidOut returns the text of a part, with indentation if it is JSON and all of it can be drawn that way.
function laidOut({ format, text, cut }) {
  const lines = format !== 'text' && !cut && text.length <= maxText ? indented(text) : text
  return lines.length <= maxText ? lines : text
}

const drawn = (text, { pattern }) => highlighted(visible(text.slice(0, maxText)), pattern)

function copyButton(name, { copied }) {
  const text = { [`${name} true`]: 'Copied', [`${name} false`]: 'Not copied' }[copied] ?? 'Copy'
  return button(name, 'copy', { title: `Copy the ${name}`, 'aria-live': 'polite' }, text)
}

const button = (part, does, more, text) =>
  h('button', { type: 'button', class: 'plain', 'data-part': part, 'data-does': does, ...more }, text)

// textOf returns what Copy copies: the text as it is stored or decoded, without the page's indentation.
function textOf(record, name, inHex) {
  if (name === 'headers') return record.headers.map(({ key, value }) => `${key}: ${value?.text ?? ''}`).join('\n')
  const part = record[name]
  return inHex || part.format === 'bytes' ? hexOf(atob(part.base64 ?? ''))
    : part.cut ? new TextDecoder().decode(Uint8Array.from(atob(part.base64 ?? ''), c => c.charCodeAt(0))) : part.text
}
