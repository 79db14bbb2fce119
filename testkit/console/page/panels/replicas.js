// @ts-check
// The log of each broker that has a scene's partition, as the demo has last measured it. A box is a run of records that the same brokers
// have, and a ghost is one that a broker has deleted again.
import { h } from '../dom.js'
import { plural } from '../words.js'
import { boxRow } from './boxes.js'

/** @import { Replica, Scene } from '../run.js' */
/** @import { Layout } from '../layouts.js' */

/** @typedef {Replica & { down: boolean, longest: number, ledFirst: boolean }} History longest is the highest log end offset so far. */

/**
 * @param {Scene} scene
 * @param {Layout} layout
 */
export function replicas(scene, { width, titleWidth, zoom, maxLines }) {
  const measured = scene.steps.flatMap(step => (step.replicas ? [step.replicas] : []))
  const brokers = measured[0].map(({ node }) => historyOf(node, scene))
  const ends = [...new Set([0, ...measured.flat().map(replica => replica.leo)])].sort((a, b) => a - b)
  const row = (/** @type {History} */ broker) => {
    const boxes = ends.flatMap((end, i) => (i > 0 && end <= broker.longest ? [box(ends[i - 1], end, broker, brokers, scene)] : []))
    const label = `broker ${broker.node}: ${plural(broker.leo, 'record')}`
    const { drawing } = boxRow(boxes, { width: width - titleWidth, zoom, maxLines: Math.max(2, maxLines), label, blank: 'no records' })
    return h('div', { class: 'lane', 'data-replica': broker.node }, h('h4', {}, `broker ${broker.node} `, roleOf(broker)), drawing)
  }
  return h('div', { class: 'titled replicas' }, brokers.map(row))
}

/**
 * historyOf returns the last known state of a broker's replica. A broker that is down is not measured, but keeps its log.
 * @param {number} node
 * @param {Scene} scene
 * @returns {History}
 */
function historyOf(node, { steps }) {
  const own = steps.flatMap(step => step.replicas?.filter(replica => replica.node === node) ?? [])
  const last = own[own.length - 1]
  const since = steps.slice(steps.findLastIndex(step => step.replicas))
  const fault = since.findLast(step => step.kind === 'break' && step.who === `broker ${node}`)
  const killed = fault?.what === 'is killed'
  return {
    ...last,
    cut_off: last.cut_off || Boolean(fault && !killed),
    down: killed || !since[0].replicas?.includes(last),
    longest: Math.max(...own.map(replica => replica.leo)),
    ledFirst: Boolean(own[0].leader),
  }
}

/** @param {History} broker */
function roleOf({ down, cut_off, leader, ledFirst }) {
  if (down) return h('span', { class: 'bad' }, 'killed')
  if (cut_off) return h('span', { class: 'bad' }, leader ? 'leader, cut off' : 'cut off')
  if (leader) return h('span', { class: 'good' }, ledFirst ? 'leader' : 'new leader')
  return h('span', { class: 'soft' }, ledFirst ? 'old leader' : 'follower')
}

/**
 * box describes the records of a broker from base up to end.
 * @param {number} base
 * @param {number} end
 * @param {History} broker
 * @param {History[]} brokers
 * @param {Scene} scene
 */
function box(base, end, broker, brokers, { result }) {
  const name = plural(end - base, 'record')
  const key = `${broker.node}/${base}`
  if (end > broker.leo) return { key, name, class: 'ghost', lines: [{ text: result?.lost ? 'lost' : 'deleted', class: 'why' }] }
  const copies = brokers.filter(other => other.leo >= end).length
  const note = copies === 1 ? { class: 'twin', text: 'only here' } : null
  return { key, name, class: 'batch hue-0', base, last: end - 1, lines: [{ text: `on ${plural(copies, 'broker')}` }], note }
}
