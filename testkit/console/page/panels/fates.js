// @ts-check
// What became of each record of a scene, as the demo has counted it: a tile for each record, or for all with the same outcome.
import { h } from '../dom.js'
import { plural } from '../words.js'

/** @import { Result, Row } from '../run.js' */

const mostTiles = 6

/** @param {Result} result */
export function fates(result) {
  const { rows, effect } = result
  const outcomeOf = (/** @type {Row} */ row) => `${row.often} ${wordsOf(result, row)}`
  const groups = rows.length > mostTiles ? [...Map.groupBy(rows, outcomeOf).values()] : rows.map(row => [row])
  const tile = (/** @type {Row[]} */ [row, ...others]) =>
    h(
      'li',
      { class: toneOf(result, row), 'data-fate': row.mark ?? row.fate },
      h('span', { class: 'record' }, others.length > 0 ? plural(others.length + 1, 'record') : row.record),
      h('b', { class: 'often' }, `${row.often}×`),
      h('span', { class: 'words' }, wordsOf(result, row)),
    )
  return h('div', { class: 'fates' }, h('h3', {}, `How often each record was ${effect || 'stored'}`), h('ul', {}, groups.map(tile)))
}

/**
 * @param {Result} result
 * @param {Row} row
 */
const wordsOf = (result, row) => (!result.effect && row.words === 'lost' && row.acked > 0 ? 'acknowledged, but lost' : (row.words ?? ''))

/**
 * toneOf returns the CSS class of a tile, which has the color of the record's frame in the log.
 * @param {Result} result
 * @param {Row} row
 */
function toneOf({ effect }, { mark, fate, words, aborted }) {
  if (!mark && (fate === 'lost' || fate === 'dirty' || (fate === 'doubled' && !effect))) return 'bad'
  if (aborted) return 'soft'
  return words ? 'note' : null
}
