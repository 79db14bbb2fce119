// The page's entry point: a store that follows the cluster, the panels that are drawn from it, and the click handlers.
import { copy } from './clipboard.js'
import { h, show } from './dom.js'
import { follow } from './feed.js'
import { ask, place } from './server.js'
import * as cluster from './panels/cluster.js'
import { counts } from './panels/counts.js'
import * as course from './panels/course.js'
import { demos } from './panels/demos.js'
import { asTest, faults, fill, stepping, test } from './panels/faults.js'
import { finding, followed } from './panels/finding.js'
import { groups } from './panels/groups.js'
import { lanes } from './panels/lanes.js'
import { memory } from './panels/memory.js'
import { readers } from './panels/readers.js'
import * as saving from './panels/saving.js'
import * as sending from './panels/sending.js'
import { details, story } from './panels/story.js'
import { past } from './panels/past.js'
import { outages, stage } from './panels/stage.js'
import { start } from './panels/start.js'
import { offered, status, topicChoice, welcome } from './panels/top.js'
import { transactions } from './panels/transactions.js'
import { views } from './panels/views.js'
import { held, wire } from './panels/wire.js'
import { announce } from './announce.js'
import { hasLocks } from './deliveries.js'
import { linked, remember } from './link.js'
import { parseRecord, showsRecords } from './records/address.js'
import { Run } from './run.js'
import { Store } from './store.js'
import { chooseFirstView, showsStart, showView } from './tabs.js'
import { View } from './view.js'

const store = new Store()
const byId = id => document.getElementById(id)

// The user's choices, and server data that is not part of the state. A link may preset choices.
const link = linked(location)
const page = {
  topic: link.topic, chosen: null, rules: [], offered: link.faults, demos: [], clicks: [], trouble: '', test: '', copied: false, ready: false,
  running: null, played: null, closing: null, unfolded: false, asking: true, speed: 1, lesson: link.lesson, only: link.only,
  view: 'wire', acting: false, sought: parseRecord(link.record),
}

const panels = { counts, lanes, memory, transactions, groups, readers, wire, story }

// parts are the panels with their own buttons. Each draws itself from the view and the page; a click on data-do="name" calls its action
// of that name.
const parts = { cluster, sending, course, saving }

function draw() {
  if (showsRecords()) return drawAroundRecords()
  if (page.sought && page.ready && store.fresh) chooseRecord()
  const run = page.running, focused = document.activeElement, log = focused.closest('.lane')
  if (run) store.seekTime(run.moment)
  const view = new View(store, page.topic, page.chosen)
  if (!run) view.scene = course.sceneOf(view)
  document.body.classList.toggle('staged', Boolean(run))
  document.body.classList.toggle('folded', Boolean(run) && !page.unfolded)
  course.arrange(document.body, page)
  drawStage(run)
  if (showsStart()) show(byId('start'), start(store, page.demos))
  else if (!run || page.unfolded) drawPanels(view)
  show(byId('place'), place(store))
  show(byId('status'), status(view, run))
  show(byId('topics'), topicChoice(view))
  byId('topic').value = page.topic
  show(byId('trouble'), page.trouble)
  show(byId('demos'), demos(page.demos, run, link.demo, page.asking))
  const chosen = run && details(new View(store, '', page.chosen, run)) || details(view)
  byId('details').closest('section').hidden = !chosen
  show(byId('details'), chosen)
  document.body.classList.toggle('back-then', store.at !== null)
  document.body.classList.toggle('untold', store.loaded && !store.live.live)
  if (page.ready) document.body.removeAttribute('aria-busy')
  if (!run) announce(view) // a demo has its own narration
  // The browser removes the focus from an element that is moved. If the focused batch is no longer drawn, the oldest batch of its log
  // gets the focus.
  const heir = focused.isConnected ? focused : log?.querySelector('[data-do]')
  if (heir && heir !== document.activeElement) heir.focus({ preventScroll: true })
}

// drawAroundRecords draws what all views share. The view of records draws itself.
function drawAroundRecords() {
  document.body.classList.remove('staged', 'folded', 'taught', 'alone')
  show(byId('place'), place(store))
  document.body.removeAttribute('aria-busy')
}

// chooseRecord shows the details of the batch with the record that a link names.
function chooseRecord() {
  const { topic, partition, offset } = page.sought
  const log = store.live.topics.find(t => t.name === topic)?.partitions.find(p => p.partition === partition)
  const batch = log?.batches.find(b => b.base <= offset && offset <= b.last)
  page.sought = null
  page.chosen = batch ? `batch ${topic}-${partition}/${batch.base}` : null
  if (!batch) page.trouble = `This view has only the newest batches of ${topic}-${partition}, and offset ${offset} is not among them.`
}

function drawPanels(view) {
  const wide = byId('views').clientWidth // also that of its panels, of which one is shown
  const all = [...Object.keys(panels), ...Object.keys(parts)]
  const widths = new Map(all.map(id => [id, byId(id).clientWidth || wide])) // read first: a change forces a new layout
  for (const [id, panel] of Object.entries(panels)) show(byId(id), panel(view, widths.get(id)))
  for (const [id, part] of Object.entries(parts)) show(byId(id), part.draw(view, page, widths.get(id)))
  show(byId('views'), views(page.view, store.live.live))
  show(byId('acting'), more(store, page.acting))
  document.body.classList.toggle('acting', page.acting)
  show(byId('past'), past(store))
  const when = byId('when')
  if (when) when.value = store.at ?? when.max
  show(byId('faults'), store.live.faults && faults(view, page.rules, page.clicks))
  show(byId('held'), held(view))
  show(byId('offered'), offered(view, page.offered))
  show(byId('test'), test(page.test, page.copied))
  show(byId('welcome'), welcome(view, page))
  show(byId('finding'), finding(view))
  show(byId('followed'), followed(view))
}

// more returns the button that shows or hides the less common controls.
const more = ({ live }, acting) => (live.records || live.faults) &&
  h('button', { type: 'button', 'data-do': 'more', 'aria-expanded': String(acting) }, acting ? 'Less' : 'More')

// drawStage shows the run, scrolled to its newest step, log and request.
function drawStage(run) {
  const measure = () => ({
    logs: (byId('scenes') ?? byId('stage')).clientWidth, wire: byId('requests')?.clientWidth || byId('stage').clientWidth,
    height: byId('requests')?.clientHeight ?? 0,
  })
  const view = run && new View(store, '', page.chosen, run), sizes = run && measure()
  show(byId('stage'), run && stage(view, sizes, page.rules))
  if (run && JSON.stringify(measure()) !== JSON.stringify(sizes)) {
    show(byId('stage'), stage(view, measure(), page.rules)) // again in the same frame, now that its columns have their size
    store.changed() // the rest of the page can still change their height
  }
  if (!run || run.seen === run.shown) return
  run.seen = run.shown
  for (const id of ['told', 'scenes']) byId(id).scrollTop = byId(id).scrollHeight
}

// does maps each name to the handler for a click on an element with data-do="name".
const does = {
  choose(what) { page.chosen = page.chosen === what ? null : what },
  unchoose() {
    const opener = [...document.querySelectorAll('[data-do=choose]')].find(e => e.dataset.arg === page.chosen)
    opener?.focus({ preventScroll: true })
    page.chosen = null
  },
  view(name) { page.view = name },
  more() { page.acting = !page.acting },
  seek(n) { store.seek(Number(n)) },
  now() { store.seek(null) },
  fault(rule) { return does.inject(fill(rule)) },
  async inject(rule) {
    await ask('POST', 'api/faults', { rule })
    if (rule !== stepping) page.clicks.push(rule) // a test cannot press Next
    await askFaults()
  },
  decline() { page.offered = [] },
  async heal(id) {
    await ask('DELETE', `api/faults/${id}`)
    await askFaults()
  },
  async next(id) { await ask('POST', `api/faults/${id}/next`) },
  async copy() {
    page.test = asTest(page.clicks)
    page.copied = await copy(page.test)
  },
  forgetTest() { [page.test, page.clicks] = ['', []] },
  demo(name) { return begin(page.demos.find(d => d.name === (name || byId('demo').value))) },
  // watch runs a demo from the start, to which Close and the browser's Back return.
  watch(name) {
    history.pushState({ fromStart: true }, '', `#demo=${name}`)
    showView()
    byId('demo').value = name
    return does.demo(name)
  },
  again() {
    const { demo } = page.running
    closeDemo()
    return begin(demo)
  },
  async recover() {
    await Promise.all(outages(page.rules).map(rule => ask('POST', `api/faults/${rule.id}/end`))) // waits for the brokers
    await askFaults()
    if (page.running) await does.again()
  },
  leave() {
    closeDemo()
    if (history.state?.fromStart) history.back()
  },
  pause() { page.running.paused ? page.running.resume() : page.running.pause() },
  forward() { page.running.forward() },
  pace(by) {
    page.running.change(Number(by))
    page.speed = page.running.speed
  },
  guess(answer) { page.running.answer(answer) },
  noQuestions() {
    page.asking = page.running.asking = byId('asking').checked = false
    page.running.forward()
  },
  back() { page.running.rewind(page.running.shown - 1) },
  scene(end) { page.running.rewind(Number(end)) },
  tab(id) { Object.assign(page.running, { tab: id, seen: null }) },
  unfold() { page.unfolded = !page.unfolded },
}

function closeDemo() {
  Object.assign(page, { closing: page.running.close(), running: null, unfolded: false })
  store.seek(null)
}

// begin runs a demo on the stage, where it stays until the user leaves it.
async function begin(demo) {
  const options = { fast: byId('fast').checked, asking: page.asking, speed: page.speed, lastEvent: () => store.events.at(-1) }
  const run = page.running = page.played = new Run(demo, options, () => store.changed())
  Object.assign(page, { chosen: null, unfolded: false })
  store.changed()
  try {
    await page.closing // the server runs one demo at a time
    run.demo = (await ask('GET', 'api/demos')).find(d => d.name === demo.name) // where it plays depends on which brokers are running
    if (page.running === run) await run.play()
  } finally {
    if (run.steps.length === 0 && page.running === run) page.running = null // it never started
  }
}

for (const part of Object.values(parts)) Object.assign(does, part.actions)

// act runs the action of an element. Sending a record or injecting a fault returns the page from the past to the present.
function act(element) {
  if (store.at !== null && !page.running && element.closest('.dock')) store.seek(null)
  return attempt(() => does[element.dataset.do](element.dataset.arg, page, store))
}

// attempt calls an action, stores its error message for display, and schedules a redraw.
async function attempt(what, rest) {
  page.trouble = ''
  try {
    await what()
  } catch (error) {
    page.trouble = error.message
  }
  store.changed(rest)
}

// askFaults fetches the active fault rules. It ignores a response if a newer one has already arrived.
async function askFaults() {
  const n = ++asked
  const { rules } = await ask('GET', 'api/faults')
  if (n < answered) return
  answered = n
  page.rules = rules
}

let asked = 0, answered = 0 // sequence numbers of the requests of askFaults

document.addEventListener('click', click => {
  const element = click.target.closest('[data-do]')
  if (element && !element.hasAttribute('aria-disabled')) act(element)
})

// SVG buttons respond to Enter and Space like real buttons, and the arrow keys move along a row of them.
document.addEventListener('keydown', key => {
  const element = key.target.closest('g[data-do]')
  if (!element) return
  if (key.key === 'Enter' || key.key === ' ') act(element)
  else if (/^Arrow(Left|Up)$/.test(key.key)) beside(element, 'previousElementSibling')?.focus()
  else if (/^Arrow(Right|Down)$/.test(key.key)) beside(element, 'nextElementSibling')?.focus()
  else return
  key.preventDefault()
})

// The left and right arrows pause a demo and step through it. So do Page Up and Page Down, which presentation remotes send.
document.addEventListener('keydown', key => {
  const move = { ArrowLeft: does.back, PageUp: does.back, ArrowRight: does.forward, PageDown: does.forward }[key.key]
  const taken = key.defaultPrevented || key.altKey || key.ctrlKey || key.metaKey || key.shiftKey ||
    key.target.closest('input:not([type=checkbox]), select, textarea')
  if (!move || taken || !page.running || showsRecords()) return
  key.preventDefault()
  page.running.pause()
  attempt(move, 0)
})

function beside(element, way) {
  do element = element[way]
  while (element && !element.dataset.do)
  return element
}

// chooseTopic shows one topic, or all topics, and selects it in the form that sends records.
function chooseTopic(topic) {
  page.topic = topic
  remember('topic', topic)
  if (showsStart()) remember('view', 'logs') // the topic was all that the address selected
  sending.aim(topic)
}

document.addEventListener('input', input => {
  if (input.target.id === 'topic') chooseTopic(input.target.value)
  else if (input.target.id === 'asking') page.asking = input.target.checked
  else if (input.target.id === 'when') store.seek(input.target.valueAsNumber >= (store.events.at(-1)?.n ?? 0) ? null : input.target.valueAsNumber)
  else if (!input.target.closest('#sending')) return
  store.changed()
})

addEventListener('hashchange', () => {
  showView()
  if (showsRecords()) {
    page.lesson = ''
    drawAroundRecords()
    return attempt(() => course.open(page, store)) // this stops the consumers of a lesson
  }
  const { demo, topic, faults, lesson, only, record } = linked(location)
  Object.assign(page, { topic, offered: faults, lesson, only, sought: parseRecord(record) })
  sending.aim(topic)
  const replacesDemo = lesson || record || showsStart()
  if (replacesDemo && page.running) closeDemo()
  if (record || showsStart()) store.seek(null)
  if (started) attempt(() => course.open(page, store))
  else startLogs()
  if (demo && byId('demo')) byId('demo').value = demo
  else if (demo) link.demo = demo // the list of demos is not drawn yet
  store.changed()
})

let started = false

// startLogs starts following the cluster. It is called when the start or the view of logs is first shown.
async function startLogs() {
  started = true
  await follow(store)
  if (store.finding) {
    page.chosen = store.finding.chosen
    store.seek(store.finding.event || null)
  }
  if (store.live.faults) await attempt(askFaults)
  if (!store.live.read_only || store.live.saved) await attempt(async () => { page.demos = await ask('GET', 'api/demos') })
  if (page.lesson) await attempt(() => course.open(page, store))
  page.ready = true
  store.changed()
}

await chooseFirstView()
store.onChange(draw)
store.onEvent(event => { if (event.kind === 'fault' && store.live.faults) attempt(askFaults, store.rest()) })
addEventListener('resize', () => store.changed())
const resized = new ResizeObserver(() => store.changed(store.rest())) // a redraw may resize them, or show logs that had no width
for (const element of [document.body, byId('lanes')]) resized.observe(element)
setInterval(() => {
  if (store.state.transactions.some(t => t.state === 'Ongoing') || hasLocks(store.state)) store.changed(store.rest())
}, 1000)

showView()
if (showsRecords()) drawAroundRecords()
else if (!started) await startLogs()
