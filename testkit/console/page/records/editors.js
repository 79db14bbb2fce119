// The fields of a record that is being written. Each editor has an element, and a function that returns what POST /api/record takes.
// What the user has not touched is sent as the stored bytes: a text field cannot hold all bytes.
import { h, make } from '../dom.js'
import { button, choice, labeled, row, setOptions } from './dialog.js'
import { fill } from './lineends.js'
import { hexOf, indented } from './text.js'

const hasSchema = part => ['avro', 'protobuf', 'json-schema'].includes(part?.format)

const likeOption = part => ['like', `The same schema (${part.schema_header ? 'in the header' : `id ${part.schema_id}`})`]

// isLaterMessage reports whether a stored part is a Protobuf message other than its schema's first, whose index is a single 0.
const isLaterMessage = part => part.format === 'protobuf' && !part.schema_header && atob(part.base64).charCodeAt(5) !== 0

function stored(part) {
  if (part && atob(part.base64 ?? '').length !== part.size) throw new Error('The record is too large to send from the console.')
  return part ? { base64: part.base64 ?? '' } : undefined
}

function fromHex(text, name) {
  const digits = text.replace(/\s/g, '')
  if (!/^([0-9a-f]{2})*$/i.test(digits)) throw new Error(`${name} must be pairs of hex digits, such as 00 ff.`)
  return btoa(digits.replace(/../g, pair => String.fromCharCode(parseInt(pair, 16))))
}

// textOf returns the text of a stored part. Binary data has one if it is text in another encoding, such as Latin-1, or compressed.
const textOf = part => part.format !== 'bytes' ? part.text : isWholeText(part.readable) ? part.readable.text : ''

const isWholeText = form => Boolean(form) && form.format !== 'bytes' && !form.cut

// hasNoText reports whether a stored part is binary data that a text field cannot show.
const hasNoText = part => part?.format === 'bytes' && !isWholeText(part.readable)

// isPlain reports whether a stored part is text that a schema could encode, if necessary after a repair.
function isPlain(part) {
  const isInteger = part.readable?.steps.some(step => /^int\d+$/.test(step))
  const form = part.format === 'bytes' && !isInteger ? part.readable : part
  return !part.cut && isWholeText(form) && ['text', 'json'].includes(form.format)
}

// shortField returns a text field with the height of its text, up to a few lines. An input element would drop line breaks.
function shortField(text, attributes) {
  const field = make(h('textarea', { rows: Math.min(3, text.split(/\r\n?|\n/).length), spellcheck: 'false', class: 'mono', ...attributes }))
  field.addEventListener('keydown', submitOnEnter)
  return field
}

// partEditor edits a key or a value. part is the stored one: null if that is null, and undefined for a new record. In the topic home,
// it keeps its format. Call follow with the chosen topic.
export function partEditor(name, part, subjects, home) {
  const isValue = name === 'Value'
  const formats = [
    ['text', 'Text or JSON'], ['hex', 'Hex'], ['null', isValue ? 'Null (a tombstone)' : 'Null'],
    ...hasSchema(part) ? [likeOption(part)] : [],
    ...subjects.map(subject => [`subject ${subject.name}`, `Schema ${subject.name}`]),
  ]
  let first = hasSchema(part) ? 'like' : part?.format === 'bytes' ? 'hex' : 'text'
  if (part === null && isValue) first = 'null'
  const format = choice(formats, first), isNullIfEmpty = !isValue && part?.size !== 0
  const field = isValue ? make(h('textarea', { rows: 8, spellcheck: 'false', class: 'mono' }))
    : shortField(part?.text ?? '', { placeholder: isNullIfEmpty && 'none' })
  const message = make(h('input', { placeholder: 'the first one' })), messageField = labeled('Protobuf message', message)
  let model = part // the stored part whose schema the format 'like' uses
  let text = fill(field, part?.text ?? ''), untouched = field.value
  let offered = first // the format that the user has not chosen

  // update also shows a stored part in the chosen format, unless the user has edited it.
  function update() {
    if (part && !part.cut && field.value === untouched) {
      text = fill(field, format.value === 'hex' ? hexOf(atob(part.base64 ?? '')) : textOf(part))
      untouched = field.value
    }
    field.disabled = format.value === 'null'
    field.readOnly = Boolean(part?.cut)
    messageField.hidden = !subjects.some(subject => format.value === `subject ${subject.name}` && /protobuf/i.test(subject.type))
  }
  format.addEventListener('change', update)
  update()

  const isUntouched = as => part !== undefined && format.value === as && field.value === untouched
  function content() {
    if (isUntouched(first)) return stored(part)
    if (format.value === 'null') return undefined
    if (format.value !== 'hex' && !part?.cut && hasNoText(part) && field.value === '') {
      throw new Error(`The ${name.toLowerCase()} is not UTF-8 text, so its field is empty. `
        + 'Type a new one, or choose Hex to keep its bytes.')
    }
    if (isNullIfEmpty && field.value === '') return undefined
    if (part?.cut) throw new Error(`The ${name.toLowerCase()} is too large to edit here. It can only be sent as it is.`)
    if (format.value === 'hex') return { base64: fromHex(field.value, `The ${name.toLowerCase()}`) }
    if (format.value === 'like') return { text: text(), like: model.base64, like_header: model.schema_header }
    if (format.value === 'text') return { text: text() }
    return { text: text(), subject: format.value.slice('subject '.length), message: messageField.hidden ? '' : message.value.trim() }
  }

  // checkHeaders throws an error if the part keeps a schema that only a header names, and that header is not among those to send.
  function checkHeaders(headers) {
    const needed = `__${name.toLowerCase()}_schema_id`
    if (format.value !== 'like' || !model.schema_header || headers.some(header => header.key === needed)) return
    throw new Error(`No consumer could read the ${name.toLowerCase()} without the header ${needed}. `
      + 'Choose a schema as its format, or open this dialog again to keep the header.')
  }

  // follow chooses the usual schema of a topic for a new or a plain text, unless the user has chosen a format.
  let chosen = part ? !isPlain(part) : first === 'null'
  format.addEventListener('change', () => { chosen = true })
  function follow(topic) {
    if (chosen) return
    const subject = `subject ${topic}-${name.toLowerCase()}`
    format.value = offered = topic !== home && formats.some(([value]) => value === subject) ? subject : first
    update()
  }

  // suggest fills the field with a stored key or value, if a schema is chosen and the user has typed nothing. null removes it.
  let suggested = ''
  const origin = make(h('p', { class: 'soft small', hidden: true }, 'Filled from the newest record.'))
  function suggest(stored) {
    if (field.value !== suggested) return
    const fits = format.value.startsWith('subject ') && hasSchema(stored) && !stored.cut && (isValue || stored.text.startsWith('{'))
    if (fits && isLaterMessage(stored)) {
      model = stored
      setOptions(format, [...formats, likeOption(stored)], 'like')
      update()
    }
    field.value = suggested = !fits ? '' : isValue ? indented(stored.text) : stored.text
    field.setSelectionRange(0, 0)
    origin.hidden = !fits
  }

  const side = make(h('div', { class: 'narrow' }))
  side.append(labeled(`${name} format`, format), messageField, origin)
  const unchanged = () => isUntouched(first) || isUntouched(offered)
  return { element: row(labeled(name, field, { class: 'wide' }), side), content, checkHeaders, follow, field, suggest, unchanged }
}

// submitOnEnter makes Enter submit the form, as in a field of one line. With Shift, it still begins a new line.
function submitOnEnter(key) {
  if (key.key !== 'Enter' || key.shiftKey || key.isComposing) return
  key.preventDefault()
  key.target.form.requestSubmit()
}

// headerField edits the name or the value of a header, as text or in hex.
function headerField(what, initial, isHex, attributes) {
  const field = shortField(initial, { 'aria-label': `Header ${what}${isHex ? ' in hex' : ''}`, placeholder: what, ...attributes })
  const text = fill(field, initial)
  return {
    elements: [field, ...isHex ? [make(h('span', { class: 'soft' }, 'hex'))] : []],
    isEdited: () => text() !== initial,
    content: () => isHex ? { base64: fromHex(field.value, `The ${what} of a header`) } : { text: text() },
  }
}

// headersEditor edits a list of headers. leaveOut hides the stored ones that a function selects, and they are then not sent.
export function headersEditor(headers) {
  const list = make(h('div', { class: 'headers' })), rows = new Set()

  function add(header) {
    const { key = '', key_base64: binary, value: part } = header ?? {}
    const name = headerField('name', binary ? hexOf(atob(binary)) : key, Boolean(binary), {})
    const value = headerField('value', part?.text ?? '', part?.format === 'bytes',
      { class: 'mono wide', readonly: part?.cut, ...header && { placeholder: part ? 'empty' : 'null' } })
    const entry = { header, content }
    function content() {
      if (!header && !name.isEdited() && !value.isEdited()) return []
      const { text = '', base64 } = name.content()
      return [{ key: text, key_base64: base64, value: header && !value.isEdited() ? stored(part) : value.content() }]
    }
    const remove = button('Remove', () => {
      rows.delete(entry)
      entry.element.remove()
      more.focus()
    }, { class: 'plain' })
    entry.element = row(...name.elements, ...value.elements, remove)
    rows.add(entry)
    list.append(entry.element)
    return name.elements[0]
  }

  const more = button('Add a header', () => add().focus(), { class: 'plain' })
  for (const header of headers) add(header)
  const element = make(h('fieldset', {}, h('legend', {}, 'Headers')))
  element.append(list, more)
  return {
    element,
    content: () => [...rows].filter(entry => !entry.element.hidden).flatMap(entry => entry.content()),
    leaveOut: selects => rows.forEach(entry => { entry.element.hidden = Boolean(entry.header && selects(entry.header.key)) }),
  }
}
