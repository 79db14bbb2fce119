// @ts-check
// The picture of a scene: the logs of its topics or, if it is about replicas, the log of each broker.
import { h } from '../dom.js'
import { inTab, program, reach } from '../reach.js'
import { firstOf, plural } from '../words.js'
import { findings } from './findings.js'
import { lane } from './lanes.js'
import { remembered } from './remembered.js'
import { replicas } from './replicas.js'

/** @import { View } from '../view.js' */
/** @import { Demo, Result, Row, Scene } from '../run.js' */
/** @import { Layout } from '../layouts.js' */
/** @import { Batch, Partition, State } from '../types.js' */

/** @typedef {Partition & { topic: string, name: string }} Log */

const mostGhosts = 5 // in a row; more share one box

/**
 * picture draws the current scene, and returns it with its caption. There is no caption if the console cannot watch the scene.
 * @param {View} view
 * @param {Layout} layout
 * @param {any[]} rules the active fault rules
 */
export function picture(view, layout, rules) {
  /** @type {Scene | undefined} */
  const scene = view.run.scenes.at(-1)
  const hint = !view.run.demo.here && elsewhere(view, rules)
  if (scene?.steps.some(step => step.replicas)) return { caption: 'Each broker’s log', drawing: [replicas(scene, layout), hint] }
  const found = findings(view.run.scenes)
  if (found) return found
  if (hint) return { caption: '', drawing: hint }
  const logs = scene ? logsOf(view, scene) : []
  const hasMarkers = logs.some(p => p.batches.some(b => b.control))
  const caption = (logs.length > 1 ? 'The logs' : 'The log') + (layout.plain && hasMarkers ? ', without transaction markers' : '')
  if (scene && logs.length > 0) return { caption, drawing: lanes(view, scene, logs, layout) }
  return { caption: 'The log', drawing: h('p', { class: 'soft' }, scene?.result ? 'Its topics were deleted.' : 'No topic yet.') }
}

/**
 * logsOf returns the partitions of a scene, beginning with those of its first topic.
 * @param {View} view
 * @param {Scene} scene
 */
function logsOf(view, scene) {
  /** @type {Log[]} */
  const all = view.partitions()
  return all
    .filter(p => p.topic === scene.topic || p.topic.startsWith(`${scene.topic}-`))
    .sort((a, b) => a.topic.length - b.topic.length || (a.name < b.name ? -1 : 1))
    .map(p => (scene.recordsDeleted ? retained(view.store.live, p) : p))
}

/**
 * retained returns a partition without the records that have been deleted since.
 * @param {State} live
 * @param {Log} p
 */
function retained(live, p) {
  const { start } = live.topics.find(t => t.name === p.topic)?.partitions.find(q => q.partition === p.partition) ?? p
  return { ...p, start, batches: p.batches.filter(b => b.last >= start) }
}

/**
 * @param {View} view
 * @param {Scene} scene
 * @param {Log[]} logs
 * @param {Layout} layout
 */
function lanes(view, scene, logs, { width, titleWidth, zoom, maxLines, titlesBeside, plain, columns = 1 }) {
  const shown = logs.filter(p => p.topic === scene.topic || p.leo > 0)
  const note = (/** @type {Log} */ p, /** @type {Batch} */ b) => noteOn(scene, p, b)
  const drawn = plain ? { ...scene, about: {} } : { ...scene, noteOn: note }
  const titled = logs.length > 1
  const beside = titled && titlesBeside
  const draw = (/** @type {Log} */ p) => {
    const title = titled && h('h4', {}, titleOf(scene, p, logs))
    const log = plain ? { ...p, batches: p.batches.filter(b => !b.control) } : p
    const space = Math.floor(width / columns) - (beside ? titleWidth : 0)
    return lane(view, log, space, { zoom, maxLines, scene: drawn, ghosts: ghostsIn(scene, p, logs), title })
  }
  return [h('div', { class: beside ? 'titled' : null, 'data-columns': columns }, shown.map(draw)), remembered(view, shown, drawn)]
}

/**
 * @param {Scene} scene
 * @param {Log} p
 * @param {Log[]} logs
 */
function titleOf(scene, p, logs) {
  const topic = p.topic === scene.topic ? 'input topic' : `topic ${p.topic.slice(scene.topic.length + 1).replaceAll('-', '\u2011')}`
  const partition = `partition ${p.partition}`
  if (logs.every(q => q.topic === p.topic)) return partition
  return logs.some(q => q !== p && q.topic === p.topic) ? `${topic}, ${partition}` : topic
}

/**
 * ghostsIn returns ghosts for the ledger's records that are missing from a log, each placed after the record sent before it.
 * @param {Scene} scene
 * @param {Log} p
 * @param {Log[]} logs
 */
function ghostsIn({ result, topic }, p, logs) {
  if (!result || p.topic !== topic) return []
  const partitions = logs.filter(q => q.topic === topic)
  const follows = (/** @type {Row | undefined} */ before) =>
    before && partitions.length > 1 ? p.batches.some(b => b.records?.some(r => r.key === before.record)) : p === partitions[0]
  return gapsOf(result.rows)
    .filter(gap => follows(gap.before))
    .flatMap(gap => (gap.rows.length > mostGhosts ? [gap] : gap.rows.map(row => ({ ...gap, rows: [row] }))))
    .map(({ before, rows: [first], rows }) => ({
      after: before?.offsets?.at(-1) ?? -1,
      name: firstOf(first.record, rows.length),
      key: first.record,
      why: first.mark || first.fate || 'deleted',
    }))
}

/**
 * gapsOf returns the runs of records that are not stored and have the same fate, each with the last record before it that is no gap.
 * @param {Row[]} rows
 */
function gapsOf(rows) {
  /** @type {{ before?: Row, rows: Row[] }[]} */
  const gaps = []
  let before
  for (const row of rows) {
    const last = gaps.at(-1)
    if (row.stored > 0 || row.aborted) before = row
    else if (last && last.before === before && last.rows[0].fate === row.fate) last.rows.push(row)
    else gaps.push({ before, rows: [row] })
  }
  return gaps
}

/**
 * noteOn returns the ledger's note for a batch of one record: its outcome, or that it is a duplicate.
 * @param {Scene} scene
 * @param {Log} p
 * @param {Batch} b
 */
function noteOn({ result, topic }, p, b) {
  const name = b.records?.[0]?.key || b.records?.[0]?.value
  const row = b.base === b.last && p.topic === topic && result?.rows.find(r => r.record === name)
  if (!result || !row) return null
  const first = row.offsets?.[0] ?? b.base
  if (row.mark && b.base === first) return { class: 'fate-marked', text: row.mark }
  if (result.effect && row.fate) return { class: `fate-${row.fate}`, text: effectOn(result, row) }
  const isCopy = row.stored > 1 && b.base > first && p.batches.find(x => x.base === first)?.outcome !== 'aborted'
  return isCopy ? { class: 'twin', text: `duplicate of offset ${first}` } : null
}

/**
 * effectOn describes how often a record had its effect.
 * @param {Result} result
 * @param {Row} row
 */
function effectOn({ effect }, { fate, often, words }) {
  if (fate === 'lost') return `never ${effect}`
  return fate === 'doubled' ? `${effect} ${often === 2 ? 'twice' : `${often} times`}` : words
}

/**
 * elsewhere explains why the console shows no requests and topics of a demo, and how to see them.
 * @param {View} view
 * @param {any[]} rules
 */
function elsewhere({ store, run: { demo } }, rules) {
  const own = `This demo runs on ${plural(demo.needs.brokers, 'broker')} of its own, whose requests are not shown. `
  return h('p', { class: 'soft elsewhere' }, own, !demo.needs.users && howToWatch(store, demo, rules))
}

/**
 * outages returns the fault rules that keep a broker down, paused or isolated.
 * @param {{ id: string, rule: string, lasting: number }[]} rules
 */
export const outages = rules => rules.filter(r => r.lasting > 0 && /^(kill|pause|isolate) /.test(r.rule))

/**
 * @param {import('../store.js').Store} store
 * @param {Demo} demo
 * @param {any[]} rules
 */
function howToWatch(store, demo, rules) {
  const { nodes, faults } = /** @type {State} */ (store.live)
  const { brokers, inside } = demo.needs
  if (reach(store) === 'nobody') return null
  if (nodes.length < brokers || (inside && !faults)) {
    if (reach(store) === 'tab') return brokers <= 3 && ['To watch them: ', inTab(3, `#demo=${demo.name}`), '.']
    return ['To watch them, start ', h('code', {}, `${program(store)} dev --brokers ${brokers} --faults`), '.']
  }
  const failed = nodes.filter(n => n.state !== 'up')
  if (failed.length === 0) return 'To watch them, run it again.'
  const offer = `${failed.every(n => n.state === 'down') ? 'Restart' : 'Restore'} ${failed.length > 1 ? 'them' : 'it'} and repeat the demo`
  return [
    failed.map(n => `Your broker ${n.id} is ${n.state}. `),
    outages(rules).length > 0 && h('button', { type: 'button', class: 'main', 'data-do': 'recover' }, offer),
  ]
}
