// Summarizes the ledgers of a demo's scenes. The server determines the outcome of each record.
import { plural } from './words.js'

// outcomeOf returns the shortest verdict on a scene.
export function outcomeOf(result) {
  const wrong = [result.lost && `${result.lost} lost`, result.doubled && `${result.doubled} duplicated`, result.dirty && `${result.dirty} ${result.effect}, although aborted`].filter(Boolean)
  return wrong.join(', ') || (result.unsure ? 'reported as failed' : '✓ exactly once')
}

// totals adds up the lost, duplicated and dirty records of all scenes.
export const totals = results => results.reduce((sum, r) => ({ lost: sum.lost + r.lost, doubled: sum.doubled + r.doubled, dirty: sum.dirty + (r.dirty ?? 0) }), { lost: 0, doubled: 0, dirty: 0 })

// outcomeOfAll returns the verdict on a demo, which lists the scenes in which something went wrong.
export function outcomeOfAll(results) {
  if (results.length === 1) return `${results[0].verdict}.`
  const wrong = results.flatMap((r, i) => r.lost || r.doubled || r.dirty ? [`Scene ${i + 1}: ${outcomeOf(r)}.`] : [])
  return wrong.length ? wrong.join(' ') : `No record was lost or duplicated in ${plural(results.length, 'scene')}.`
}

// guesses lists the answers that the user can choose, each with a test for whether it is right.
export const guesses = [
  ['never', 'Never', often => often === 0],
  ['once', 'Once', often => often === 1],
  ['more', 'More than once', often => often > 1],
]

// judge reports whether a guess about a record was right. It returns null if the ledger lacks the record.
export function judge(result, record, guess) {
  const row = result.rows.find(r => r.record === record)
  return row ? guesses.find(([name]) => name === guess)[2](row.often) : null
}
