// @ts-check
// What the stage shows in place of a scene. Each function returns a heading, followed by what stands below it.
import { h } from '../dom.js'
import { guessed, moodOf } from '../verdict.js'

/** @import { Demo, Run, Scene } from '../run.js' */

/**
 * ending returns the demo's sentence, the table of its scenes, and its folded details.
 * @param {Run} run
 */
export function ending({ demo, scenes }) {
  const head = ['Scene', 'Outcome'].map(name => h('th', { scope: 'col' }, name))
  return [
    demo.summary,
    h('table', {}, h('thead', {}, h('tr', {}, head)), h('tbody', {}, scenes.map(row))),
    h(
      'details',
      {},
      h('summary', {}, 'Details and limits'),
      h(
        'ul',
        { class: 'moral' },
        demo.moral.map(text => h('li', {}, withCode(text))),
        demo.correction && h('li', {}, h('b', {}, 'A common mistake: '), withCode(demo.correction)),
      ),
    ),
  ]
}

/**
 * @param {Scene} scene
 * @param {number} i
 */
function row(scene, i) {
  const back = { type: 'button', class: 'plain', 'data-do': 'scene', 'data-arg': scene.end, title: 'Show this scene again' }
  return h(
    'tr',
    { 'data-scene': i + 1 },
    h('td', {}, h('button', back, h('span', { class: 'soft' }, i + 1), h('span', {}, scene.name))),
    h('td', {}, scene.result && h('b', { class: `outcome ${moodOf(scene.result)}` }, scene.result.outcome), guessed(scene)),
  )
}

/** @param {string} text */
const withCode = text => text.split('`').map((part, i) => (i % 2 ? h('code', {}, part) : part))

/**
 * failure returns the error of a run in place of its conclusion, which it did not demonstrate.
 * @param {Run} run
 */
export function failure(run) {
  const { what = '', stopped = false } = run.failure ?? {}
  const cause = /deadline exceeded|timed out|NOT_ENOUGH_REPLICAS/.test(what)
    ? 'The brokers did not respond in time, so this run shows nothing. Is this computer busy with something else?'
    : 'A step of the demo has failed, so this run shows nothing.'
  return [
    'The demo did not come to its end',
    h('p', { 'data-failure': true }, stopped ? what : [cause, what.split('\n').map(line => [' ', h('span', { class: 'soft' }, line)])]),
    h('p', {}, h('button', { type: 'button', class: 'main', 'data-do': 'again' }, 'Run it again')),
  ]
}

/**
 * occupied returns the offer to stop the demo that is in the way.
 * @param {Demo} other
 */
export const occupied = other => [
  'Another demo is playing',
  h('p', {}, 'The demo ', h('b', {}, other.name), ' is playing in another tab, or was left there. Only one can play at a time.'),
  h('p', {}, h('button', { type: 'button', class: 'main', 'data-do': 'replace' }, 'Stop it and start this one')),
]
