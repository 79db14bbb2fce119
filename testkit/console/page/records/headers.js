// The headers of the opened record.
import { h } from '../dom.js'
import { href } from './address.js'
import { originalOf } from './deadletters.js'
import { counted } from './glance.js'
import { isInteger, labelOf, shown } from './readable.js'
import { dayOf, highlighted, timeOf, visible } from './text.js'

const maxText = 200_000 // characters that are drawn; Copy has all
const foldFrom = 160 // characters

/** @type {(text: string) => object} */
const soft = text => h('span', { class: 'soft' }, text)

/**
 * headerList returns the names and values of headers, with the matches of pattern highlighted.
 * @type {(headers: object[], pattern: ?RegExp) => object}
 */
export const headerList = (headers, pattern) => h('dl', { tabindex: 0 }, headers.map(({ key, value }) =>
  h('div', {}, h('dt', {}, highlighted(visible(key), pattern)), value ? valueOf(key, value, pattern) : h('dd', {}, soft('null')))))

/**
 * valueOf returns the value of a header. A long one, such as a stack trace, is folded unless the search matches it.
 * @type {(name: string, value: object, pattern: ?RegExp) => object}
 */
function valueOf(name, value, pattern) {
  const text = visible(shown(value).text.slice(0, maxText)), label = labelOf(value) && soft(`${labelOf(value)} `)
  const lines = text.trimEnd().split('\n')
  if (lines.length === 1 && text.length < foldFrom) {
    const time = isInteger(value) && value.size === 8 && name.endsWith('original-timestamp') && dayOf(Number(text))
    return h('dd', {}, label, highlighted(text, pattern), time && soft(` (${time} ${timeOf(Number(text))})`))
  }
  return h('dd', { class: 'long' }, h('details', { open: Boolean(pattern) && text.search(pattern) >= 0 },
    h('summary', {}, soft(`${lines.length > 1 ? counted(lines.length, 'line') : counted(value.size, 'byte')}: `), label,
      lines[0].slice(0, foldFrom)),
    h('div', {}, highlighted(text, pattern), (shown(value).cut || shown(value).text.length > maxText) && '…')))
}

/**
 * linkToOriginal returns a link to the record that the headers of a dead letter name, or null.
 * @type {(record: object) => ?object}
 */
export function linkToOriginal(record) {
  const at = originalOf(record)
  return at && h('p', {}, 'Original record: ', h('a', { id: 'original', href: href(at) }, `${at.topic} ${at.partition} @ ${at.offset}`))
}
