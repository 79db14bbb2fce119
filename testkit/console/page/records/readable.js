// The form in which people read a key, a value or a header. The server derives it; Copy and the editors use the part's own text.

/** @typedef {{ format: string, text: string, cut?: boolean, from?: number, steps?: string[], readable?: Part }} Part */

/**
 * shown returns the form of a part that the page shows.
 * @type {(part: Part) => Part}
 */
export const shown = part => part.readable ?? part

/**
 * labelOf returns the words before the text of binary data, such as "int64", "gzip" or "hex", and '' for other parts.
 * @type {(part: Part) => string}
 */
export function labelOf(part) {
  if (part.format !== 'bytes') return ''
  return [part.readable?.steps[0], shown(part).format === 'bytes' && 'hex'].filter(Boolean).join(' ')
}

/**
 * isInteger reports whether a part is a binary integer.
 * @type {(part: Part) => boolean}
 */
export const isInteger = part => ['int32', 'int64'].includes(part.readable?.steps[0])

/**
 * keyText returns the text by which /api/find finds a key, also in topics that serialize it in another way.
 * @type {(key: Part) => string}
 */
export function keyText(key) {
  if (isInteger(key)) return key.readable.text
  const text = ['avro', 'protobuf', 'json-schema'].includes(key.format) && key.text.startsWith('"') ? JSON.parse(key.text) : key.text
  return text.isWellFormed() ? text : key.text
}
