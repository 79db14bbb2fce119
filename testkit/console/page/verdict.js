// @ts-check
// Summarizes the ledgers of a demo's scenes. The server determines the outcome of each scene and record.
import { h } from './dom.js'

/** @import { Result, Row, Scene } from './run.js' */

/**
 * moodOf returns the CSS class of a scene's outcome.
 * @param {Result} result
 */
export const moodOf = result => (result.good ? 'good' : result.lost || result.dirty ? 'bad' : 'note')

/**
 * totals adds up the lost, duplicated and dirty records of scenes.
 * @param {Result[]} results
 */
export function totals(results) {
  const sum = (/** @type {'lost' | 'doubled' | 'dirty'} */ count) => results.reduce((n, result) => n + (result[count] ?? 0), 0)
  return { lost: sum('lost'), doubled: sum('doubled'), dirty: sum('dirty') }
}

/** The answers that the user can choose, by how often a record has its effect. */
export const guesses = [
  { name: 'never', text: 'Never' },
  { name: 'once', text: 'Once' },
  { name: 'more', text: 'More than once' },
]

/**
 * guessed shows the solution to the question of a scene and whether the user's guess was right, if there was a guess.
 * @param {Scene} scene
 */
export function guessed({ result, guess }) {
  const row = result?.rows.find(r => r.record === guess?.record)
  if (!result || !row) return null
  const chosen = guesses.find(one => one.name === guess?.guess)
  const verdict = chosen === guesses[Math.min(row.often, 2)] ? '✓ You were right: ' : `✕ You guessed “${chosen?.text}”, but `
  return h('span', { class: 'guessed soft' }, verdict, solution(row, result.effect || 'stored'))
}

/**
 * solution states how often a record had its effect.
 * @param {Row} row
 * @param {string} effect
 */
function solution({ record, often }, effect) {
  if (often === 0) return `${record} was never ${effect}.`
  return `${record} was ${effect} ${['once', 'twice'][often - 1] ?? `${often} times`}.`
}
