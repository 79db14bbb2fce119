// @ts-check
// A text field turns each CR and CRLF into LF. This file restores the line ends that the user has not edited.

/** @type {(text: string) => number} */
const breaksIn = text => text.split('\n').length - 1

/**
 * difference returns the part of before that an edit has replaced, from its start, and the text that took its place.
 * @param {string} before
 * @param {string} after
 * @param {number} caret the position in after at which typing has ended; it tells equal neighbors apart
 */
function difference(before, after, caret) {
  const shorter = Math.min(before.length, after.length)
  let start = 0
  let kept = 0 // at the end
  const isSameEnd = () => start + kept < shorter && before.at(-1 - kept) === after.at(-1 - kept)
  while (kept < after.length - caret && isSameEnd()) kept++
  while (start + kept < shorter && before[start] === after[start]) start++
  while (isSameEnd()) kept++
  return { start, removed: before.slice(start, before.length - kept), added: after.slice(start, after.length - kept) }
}

/**
 * fill puts a text into a field, and returns a function that returns the field's text with the original line ends. A new line ends
 * with CRLF if all of the original ones do, and otherwise with LF.
 * @param {HTMLTextAreaElement} field
 * @param {string} text
 * @returns {() => string}
 */
export function fill(field, text) {
  /** @type {string[]} */
  const original = text.match(/\r\n?|\n/g) ?? []
  const usual = original.length > 0 && original.every(end => end === '\r\n') ? '\r\n' : '\n'
  field.value = text
  const untouched = field.value
  if (!text.includes('\r')) return () => field.value
  let [ends, known] = [original, untouched]

  function follow() {
    const { start, removed, added } = difference(known, field.value, field.selectionEnd)
    const first = breaksIn(known.slice(0, start))
    if (field.value === untouched) ends = original
    else if (breaksIn(removed) !== breaksIn(added)) {
      ends = [...ends.slice(0, first), ...Array(breaksIn(added)).fill(usual), ...ends.slice(first + breaksIn(removed))]
    }
    known = field.value
  }
  field.addEventListener('input', follow)
  return () => {
    follow()
    let next = 0
    return known.replace(/\n/g, () => ends[next++])
  }
}
