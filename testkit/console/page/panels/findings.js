// @ts-check
// The picture of a scene that compares things: a row for each, with a bar if the scene has measured a time.
import { h, s } from '../dom.js'

/** @import { Finding, Scene } from '../run.js' */

/** @param {Scene} scene */
const findingsOf = scene => scene.steps.flatMap(step => (step.finding ? [step.finding] : []))

/**
 * findings returns the caption and the drawing of the last scene's findings, or null if it has none.
 * One that is named after its scene is compared with those of the earlier scenes.
 * @param {Scene[]} scenes
 */
export function findings(scenes) {
  const own = scenes.slice(-1).flatMap(findingsOf)
  if (own.length === 0) return null
  const byScene = own.length === 1 && own[0].name === scenes.at(-1)?.name
  const all = byScene ? scenes.flatMap(findingsOf) : own
  const longest = Math.max(...all.map(finding => finding.took_ns ?? 0))
  const bar = (/** @type {number} */ took) =>
    s('svg', { 'aria-hidden': 'true' }, s('rect', { width: `${Math.max(0.5, (100 * took) / longest)}%`, height: '100%', rx: 4 }))
  const row = (/** @type {Finding} */ { name, text, took_ns = 0 }) => [
    h('dt', {}, name),
    h('dd', {}, h('span', {}, text), longest > 0 && bar(took_ns)),
  ]
  return { caption: own[0].of, drawing: h('dl', { class: longest > 0 ? 'findings timed' : 'findings' }, all.map(row)) }
}
