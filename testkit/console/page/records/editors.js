// The fields of a record that is being written. Each editor has an element, and a function that returns what POST /api/record takes.
// What the user has not touched is sent as the stored bytes: a text field would change line ends, and cannot hold all bytes.
import { h, make } from '../dom.js'
import { button, choice, labeled, row, setOptions } from './dialog.js'
import { indented } from './text.js'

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

// partEditor edits a key or a value. part is the stored one: null if that is null, and undefined for a new record.
export function partEditor(name, part, subjects, topic) {
  const isValue = name === 'Value', usual = `subject ${topic}-${name.toLowerCase()}`
  const formats = [
    ['text', 'Text or JSON'], ['hex', 'Hex'], ['null', isValue ? 'Null (a tombstone)' : 'Null'],
    ...hasSchema(part) ? [likeOption(part)] : [],
    ...subjects.map(subject => [`subject ${subject.name}`, `Schema ${subject.name}`]),
  ]
  let first = hasSchema(part) ? 'like' : part?.format === 'bytes' ? 'hex' : 'text'
  if (part === null && isValue) first = 'null'
  const format = choice(formats, part === undefined ? usual : first)
  const field = make(h('textarea', { rows: isValue ? 8 : 1, spellcheck: 'false', class: 'mono', placeholder: !isValue && !part && 'none' }))
  const message = make(h('input', { placeholder: 'the first one' })), messageField = labeled('Protobuf message', message)
  let model = part // the stored part whose schema the format 'like' uses
  if (!isValue) field.addEventListener('keydown', submitOnEnter)
  field.value = part?.text ?? ''
  const untouched = field.value
  const hasCRLF = first === 'text' && part?.text.includes('\r') && untouched.replaceAll('\n', '\r\n') === part.text
  const mixed = first === 'text' && part?.text.includes('\r') && !hasCRLF

  function update() {
    field.disabled = format.value === 'null'
    field.readOnly = Boolean(part?.cut)
    messageField.hidden = !subjects.some(subject => format.value === `subject ${subject.name}` && /protobuf/i.test(subject.type))
  }
  format.addEventListener('change', update)
  update()

  const unchanged = () => part !== undefined && format.value === first && field.value === untouched
  function content() {
    if (unchanged()) return stored(part)
    if (format.value === 'null' || !isValue && field.value === '') return undefined
    if (part?.cut) throw new Error(`The ${name.toLowerCase()} is too large to edit here. It can only be sent as it is.`)
    if (format.value === 'hex') return { base64: fromHex(field.value, `The ${name.toLowerCase()}`) }
    if (format.value === 'like') return { text: field.value, like: model.base64, like_header: model.schema_header }
    if (format.value === 'text') return { text: hasCRLF ? field.value.replaceAll('\n', '\r\n') : field.value }
    return { text: field.value, subject: format.value.slice('subject '.length), message: messageField.hidden ? '' : message.value.trim() }
  }

  // follow chooses the usual schema of another topic, unless the user has chosen a format.
  let chosen = part !== undefined
  format.addEventListener('change', () => { chosen = true })
  function follow(other) {
    if (chosen) return
    const subject = `subject ${other}-${name.toLowerCase()}`
    format.value = formats.some(([value]) => value === subject) ? subject : 'text'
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
  if (mixed) side.append(make(h('p', { class: 'note' }, 'If you edit it, each CR or CRLF becomes LF.')))
  return { element: row(labeled(name, field, { class: 'wide' }), side), content, follow, field, suggest, unchanged }
}

// submitOnEnter makes Enter submit the form, as in a field of one line. With Shift, it still begins a new line.
function submitOnEnter(key) {
  if (key.key !== 'Enter' || key.shiftKey || key.isComposing) return
  key.preventDefault()
  key.target.form.requestSubmit()
}

// headersEditor edits a list of headers. leaveOut hides the stored ones that a function selects, and they are then not sent.
export function headersEditor(headers) {
  const list = make(h('div', { class: 'headers' })), rows = new Set()

  function add(header) {
    const hex = header?.value?.format === 'bytes'
    const name = make(h('input', { class: 'mono', 'aria-label': 'Header name', placeholder: 'name' }))
    const value = make(h('input', {
      class: 'mono wide', 'aria-label': `Header value${hex ? ' in hex' : ''}`, placeholder: header && !header.value ? 'null' : 'value',
      readonly: header?.value?.cut,
    }))
    name.value = header?.key ?? ''
    value.value = header?.value?.text ?? ''
    const was = { name: name.value, value: value.value }
    const entry = { header, content }
    function content() {
      if (!header && !name.value && !value.value) return []
      const key = header && name.value === was.name ? { key: header.key, key_base64: header.key_base64 } : { key: name.value }
      if (header && value.value === was.value) return [{ ...key, value: stored(header.value) }]
      return [{ ...key, value: hex ? { base64: fromHex(value.value, `Header ${name.value}`) } : { text: value.value } }]
    }
    const remove = button('Remove', () => {
      rows.delete(entry)
      entry.element.remove()
      more.focus()
    }, { class: 'plain' })
    entry.element = row(name, value, ...hex ? [make(h('span', { class: 'soft' }, 'hex'))] : [], remove)
    rows.add(entry)
    list.append(entry.element)
    return name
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
