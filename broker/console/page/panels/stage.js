// The stage shows one demo and nothing else: the verdict on top, below it the demo's explanation or question, or finally its lesson,
// and then the logs, beside the requests, the steps or the client's code.
import { demoOf } from '../demotopics.js'
import { h } from '../dom.js'
import { lookOfClient, swatch } from '../producers.js'
import { inTab, program, reach } from '../reach.js'
import { speeds } from '../run.js'
import { exact } from '../store.js'
import { guesses, judge, moodOf, totals } from '../verdict.js'
import { firstOf, plural } from '../words.js'
import { lane, legend } from './lanes.js'
import { remembered } from './remembered.js'
import { replicas } from './replicas.js'
import { rowsIn, wire } from './wire.js'

const mostRows = 12, mostWrong = 5 // rows of a ledger, as on a terminal
const comfortable = 540 // width in pixels at which a log is drawn at normal size
const largest = 1.5, crowded = 0.8 // scale factors

// zoomIn returns the scale factor of a drawing in a wide column.
const zoomIn = (width, usual) => Math.min(largest, Math.max(1, width / usual))

// stage draws a run. The widths are those of the columns of logs and requests, and the height is that of the requests. rules are
// the active fault rules.
export function stage(view, widths, rules = []) {
  const { run } = view
  return [
    h('div', { class: 'act' }, headline(run), controls(run)),
    h('div', { class: 'now' }, h('div', { role: 'status' }, told(run)), !run.done && doing(run)),
    h('div', { class: 'scenery' },
      h('div', { class: 'column' },
        h('div', { class: 'row' }, h('h3', {}, 'Logs'), legend(view.partitions().filter(p => run.done || isOf(view.scene, p)))),
        !run.demo.here && elsewhere(view, rules),
        h('div', { class: 'scroll', id: 'scenes', tabindex: 0, 'aria-label': 'Logs' }, scenes(view, widths.logs))),
      beside(view, widths)),
  ]
}

const tabs = { requests: 'Requests', told: 'Steps', code: 'Code' }

// beside draws the column beside the logs, with one of its tabs visible.
function beside(view, widths) {
  const { run } = view, chosen = run.tab ?? (run.demo.here ? 'requests' : 'told')
  const panel = (id, style) => ({ id, class: style, tabindex: 0, 'aria-label': tabs[id], hidden: id !== chosen })
  const tab = ([id, name]) => h('button', { type: 'button', 'data-do': 'tab', 'data-arg': id, 'aria-pressed': String(id === chosen) }, name)
  const item = (step, i) => step.kind !== 'end' && h('li', { class: `step-${step.kind}`, 'data-key': i }, line(run, step))
  return h('div', { class: 'column' },
    h('div', { class: 'controls', role: 'group', 'aria-label': 'Beside the logs' }, Object.entries(tabs).map(tab),
      run.done && chosen !== 'told' && h('span', { class: 'soft' }, `of scene ${run.scenes.length}`)),
    h('div', panel('requests', 'scroll'), chosen === 'requests' && requests(view, widths)),
    h('ol', panel('told', 'steps'), run.steps.slice(0, run.shown).map(item)),
    h('pre', panel('code', 'scroll'), view.scene?.code.replace(/(?<=^\/\/.*)\n\/\//gm, ''))) // comments wrap at the column's width
}

// headline draws the name of the scene, and its outcome once it is counted. At the end, it draws the outcomes of all scenes.
function headline(run) {
  const results = run.scenes.map(scene => scene.result).filter(Boolean)
  const sum = totals(run.done ? results : results.slice(-1))
  const scene = run.scenes.at(-1)
  const outcome = (result, before) => h('span', { class: moodOf(result) }, before, result.outcome, '. ')
  const words = failure(run) ? h('span', { class: 'bad' }, 'The demo did not come to its end')
    : run.done ? results.map((result, i) => outcome(result, `Scene ${i + 1}: `))
    : scene ? [`Scene ${run.scenes.length}: ${scene.name}`, scene.result && outcome(scene.result, ' → ')] : 'The demo begins…'
  const counted = failure(run) || run.done && results.length || scene?.result
  return h('div', { class: 'headline', 'data-demo': run.name, 'data-done': run.done, 'data-lost': counted ? sum.lost : null, 'data-doubled': counted ? sum.doubled : null, 'data-dirty': counted ? sum.dirty : null },
    h('p', { class: 'soft' }, h('b', {}, run.name), `: ${run.demo.question} `, !failure(run) && guessed(run)),
    h('h2', {}, words))
}

const told = run => failure(run) ? failed(run) : run.done ? lesson(run) : explained(run)

// failure returns the step that ended a demo prematurely, if any.
const failure = run => run.steps.slice(0, run.shown).findLast(step => step.kind === 'failed')

// failed draws the error in place of the lesson, which the run did not demonstrate.
const failed = run => [
  h('p', { class: 'said' }, /deadline exceeded|timed out/.test(failure(run).what)
    ? 'The brokers did not respond in time, so this run shows nothing. Is this computer busy with something else?'
    : 'Something went wrong in the demo itself, so this run shows nothing.'),
  h('p', { class: 'question' }, h('button', { type: 'button', class: 'main', 'data-do': 'again' }, 'Run it again')),
  h('p', { class: 'soft' }, failure(run).what),
]

// guessed shows whether the user's guess was right.
function guessed(run) {
  const { result, guess } = run.scenes.at(-1) ?? {}
  const right = result && guess ? judge(result, guess.record, guess.guess) : null
  if (right === null) return null
  const last = run.done && run.scenes.length > 1 ? ' in the last scene' : ''
  return h('b', { class: right ? 'good' : 'note' }, right ? `✓ You were right${last}.` : `✕ Not as you expected${last}.`)
}

function controls(run) {
  const button = (act, text, more) => h('button', { type: 'button', 'data-do': act, 'data-key': act, ...more }, text)
  return h('div', { class: 'controls', role: 'group', 'aria-label': 'Demo' },
    button('back', '← Back', { title: 'Left arrow', 'aria-disabled': run.shown <= 1 }),
    button('forward', 'Next →', { title: 'Right arrow', 'aria-disabled': run.done }),
    button('pause', run.paused ? 'Continue' : 'Pause', { 'aria-pressed': String(run.paused), 'aria-disabled': run.done }),
    !run.fast && [
      button('pace', 'Slower', { 'data-arg': -1, 'data-key': 'slower', 'aria-disabled': run.speed === speeds[0] }),
      button('pace', 'Faster', { 'data-arg': 1, 'data-key': 'faster', 'aria-disabled': run.speed === speeds.at(-1) }),
    ],
    button('again', '↻ Again'),
    button('unfold', 'All panels'),
    button('leave', run.done ? '✕ Close' : '✕ Stop'))
}

// explained draws the demo's latest explanation or verdict, and its question.
function explained(run) {
  const said = run.steps.slice(0, run.shown).findLast(step => ['explain', 'scene', 'count'].includes(step.kind))
  const ask = run.question
  return [
    h('p', { class: 'said' }, said?.result ? `${said.result.verdict}.` : said?.kind === 'explain' && said.what),
    ask && h('div', { class: 'question', role: 'group', 'aria-label': ask.ask },
      h('b', {}, `What do you think? ${ask.ask}`),
      guesses.map(([name, text]) => h('button', { type: 'button', 'data-do': 'guess', 'data-arg': name, 'data-key': name }, text)),
      h('button', { type: 'button', class: 'plain', 'data-do': 'forward', 'data-key': 'skip' }, 'Just show it'),
      h('button', { type: 'button', class: 'plain', 'data-do': 'noQuestions', 'data-key': 'none' }, 'Ask no more')),
  ]
}

// doing draws the newest step in large type, for the back of a lecture hall.
const doing = run => ['do', 'break'].includes(run.newest?.kind) && h('p', { class: `doing step-${run.newest.kind}` }, line(run, run.newest))

// lesson draws the moral of the demo.
const lesson = run => [
  h('ul', { class: 'moral' }, run.demo.moral.map(m => h('li', {}, withCode(m)))),
  run.demo.correction && h('p', { class: 'correction' }, h('b', {}, 'A common mistake: '), withCode(run.demo.correction)),
]

const withCode = text => text.split('`').map((part, i) => i % 2 ? h('code', {}, part) : part)

function line(run, step) {
  if (step.kind === 'scene') return h('h4', {}, `Scene ${run.scenes.findIndex(scene => scene.name === step.what) + 1}: ${step.what}`)
  if (step.result) return ledger(step.result)
  const partition = demoOf(step.who) && /-(\d+)$/.exec(step.who)
  const isClient = step.who && !partition && !/^(network|wire|broker \d+)$/.test(step.who)
  return [isClient && swatch(lookOfClient(step.who, demoOf(run.scenes[0]?.topic)?.run)), step.who && h('b', {}, partition ? `partition ${partition[1]}` : step.who, ' '), plain(step.what)]
}

// plain removes the obvious parts from a fault rule: its topic, and times=1.
const plain = what => what.replace(/ topic=oncelog-demo-\S+/, '').replace(/ times=1$/, '')

// ledger draws the outcome of each record of a scene. If there are many rows, only those that went wrong are shown.
function ledger(result) {
  const wrong = result.rows.filter(row => row.mark || row.fate)
  const all = [...wrong, ...result.rows.filter(row => !row.mark && !row.fate)]
  const rows = all.length > mostRows ? wrong.slice(0, mostWrong) : all
  const more = wrong.length - rows.length
  return [
    rows.length > 0 && h('table', {},
      h('thead', {}, h('tr', {}, ['Record', 'Sent', 'Acked', 'Stored', result.effect || null, ''].map(t => t !== null && h('th', { scope: 'col' }, t || h('span', { class: 'unseen' }, 'result'))))),
      h('tbody', {}, rows.map(row => h('tr', { class: row.mark ?? row.fate ?? '' },
        h('td', {}, row.record), [row.sent, row.acked, row.stored, result.effect ? row.processed : null].map(n => n !== null && h('td', { class: 'number' }, n)),
        h('td', { class: 'fate' }, row.words))))),
    more > 0 && h('p', { class: 'soft' }, `and ${more} more like these`),
    h('p', { class: moodOf(result), 'data-counted': `${result.lost} ${result.doubled}` }, h('b', {}, result.verdict)),
  ]
}

// scenes draws the logs of the current scene or, at the end, of each scene.
function scenes(view, width) {
  const { run } = view
  if (run.scenes.length === 0) return h('p', { class: 'soft' }, 'The demo makes its topics.')
  const title = (scene, i) => h('h4', {},
    h('button', { type: 'button', class: 'plain', 'data-do': 'scene', 'data-arg': scene.end, title: 'Go back to the end of this scene' },
      `${i + 1}. ${scene.name}`),
    h('span', { class: `outcome ${moodOf(scene.result)}` }, scene.result.outcome))
  return run.scenes.map((scene, i) => (run.done || scene === view.scene) &&
    h('section', { class: 'scene', 'data-key': `scene ${i}`, 'data-scene': i + 1 },
      run.done && scene.result && title(scene, i),
      run.demo.here ? logsOf(view, scene, width) : run.done && scene.result && h('p', {}, `${scene.result.verdict}.`),
      replicas(scene.steps.filter(step => step.replicas))))
}

const isOf = (scene, p) => p.topic === scene.topic || p.topic.startsWith(`${scene.topic}-`)

function logsOf(view, scene, width) {
  const here = view.partitions().filter(p => isOf(scene, p)).sort((a, b) => a.topic.length - b.topic.length || (a.name < b.name ? -1 : 1))
  const logs = here.map(p => scene.recordsDeleted ? retained(view, p) : p)
  if (logs.length === 0) return h('p', { class: 'soft' }, scene.result ? 'Its topics were deleted.' : 'No topic yet.')
  const shown = logs.filter(p => p.topic === scene.topic || p.leo > 0)
  const zoom = shown.length > 3 ? crowded : zoomIn(width, view.run.done || shown.length > 2 ? comfortable * 1.3 : comfortable)
  const drawn = { ...scene, noteOn: (p, b) => noteOn(scene, p, b) }
  return [shown.map(p => lane(view, p, width, {
    zoom, scene: drawn, ghosts: ghostsIn(scene, p, logs), title: logs.length > 1 && h('p', { class: 'soft' }, titleOf(scene, p, logs)),
  })), remembered(view, shown, drawn)]
}

// retained returns a partition without the records that have been deleted since.
function retained(view, p) {
  const { start } = view.store.live.topics.find(t => t.name === p.topic)?.partitions.find(q => q.partition === p.partition) ?? p
  return { ...p, start, batches: p.batches.filter(b => b.last >= start) }
}

function titleOf(scene, p, logs) {
  const topic = p.topic === scene.topic ? 'input topic' : `topic ${p.topic.slice(scene.topic.length + 1)}`
  const partition = `partition ${p.partition}`
  if (logs.every(q => q.topic === p.topic)) return partition
  return logs.some(q => q !== p && q.topic === p.topic) ? `${topic}, ${partition}` : topic
}

// ghostsIn returns ghosts for the ledger's records that are missing from a log, each placed after the record sent before it.
function ghostsIn(scene, p, logs) {
  const { result } = scene
  if (!result || p.topic !== scene.topic) return []
  const first = logs.find(q => q.topic === scene.topic) === p
  const found = []
  let before = null, lost = []
  const close = () => {
    if (lost.length === 0) return
    const after = before?.offsets?.at(-1) ?? -1
    const here = before && logs.filter(q => q.topic === scene.topic).length > 1 ? p.batches.some(b => b.records?.some(r => r.key === before.record)) : first
    if (here) found.push({ after, name: firstOf(lost[0].record, lost.length), key: lost[0].record, why: lost[0].mark || lost[0].fate || 'deleted' })
    lost = []
  }
  for (const row of result.rows) {
    if (row.stored === 0 && !row.aborted) {
      if (lost.length && lost[0].fate !== row.fate) close()
      lost.push(row)
      continue
    }
    close()
    before = row
  }
  close()
  return found
}

// noteOn returns the ledger's note for a batch of one record: its outcome, or that it is a duplicate.
function noteOn(scene, p, b) {
  const row = b.base === b.last && p.topic === scene.topic && scene.result?.rows.find(r => r.record === (b.records?.[0]?.key || b.records?.[0]?.value))
  if (!row) return null
  if (row.mark && b.base === row.offsets?.[0]) return { class: 'fate-marked', text: row.mark }
  if (scene.result.effect && row.fate) return { class: `fate-${row.fate}`, text: effectOn(scene.result, row) }
  const first = row.offsets?.[0], original = p.batches.find(x => x.base === first)
  return row.stored > 1 && b.base > first && original?.outcome !== 'aborted' ? { class: 'twin', text: `duplicate of offset ${first}` } : null
}

// effectOn describes how often a record had its effect.
const effectOn = ({ effect }, row) => row.fate === 'lost' ? `never ${effect}`
  : row.fate === 'doubled' ? `${effect} ${row.often === 2 ? 'twice' : `${row.often} times`}` : row.words

// elsewhere explains why the logs of a demo are not shown, and how to see them.
function elsewhere({ store, run: { demo } }, rules) {
  const own = `This demo runs on ${plural(demo.needs.brokers, 'broker')} of its own, whose logs the console cannot show. `
  return h('p', { class: 'hint elsewhere' }, own, !demo.needs.users && howToWatch(store, demo, rules))
}

// outages returns the fault rules that keep a broker down, paused or isolated.
/** @type {(rules: any[]) => any[]} */
export const outages = rules => rules.filter(r => r.lasting > 0 && /^(kill|pause|isolate) /.test(r.rule))

function howToWatch(store, demo, rules) {
  const { nodes, faults } = store.live, { brokers, inside } = demo.needs
  if (reach(store) === 'nobody') return null
  if (nodes.length < brokers || inside && !faults) {
    if (reach(store) === 'tab') return brokers <= 3 && ['To watch them: ', inTab(3, `#demo=${demo.name}`), '.']
    return ['To watch them, start ', h('code', {}, `${program(store)} dev --brokers ${brokers} --faults`), '.']
  }
  const failed = nodes.filter(n => n.state !== 'up')
  if (failed.length === 0) return 'To watch them, run it again.'
  const verb = failed.every(n => n.state === 'down') ? 'Restart' : 'Restore', them = failed.length > 1 ? 'them' : 'it'
  return [failed.map(n => `Your broker ${n.id} is ${n.state}. `), outages(rules).length > 0 &&
    h('button', { type: 'button', class: 'main', 'data-do': 'recover' }, `${verb} ${them} and repeat the demo`)]
}

// requests draws the requests of the current scene.
function requests(view, { wire: width, height }) {
  if (!view.run.demo.here) return h('p', { class: 'soft' }, 'The console cannot show the requests to a demo’s own brokers.')
  const zoom = Math.min(zoomIn(width, 470), zoomIn(height, 340))
  return wire(view, width, view.exchanges().filter(x => exact(x.at) >= view.scene?.began), { zoom, rows: rowsIn(height / zoom) })
}
