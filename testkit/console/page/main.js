// The page's entry point: a store that follows the cluster, the panels that are drawn from it, and the click handlers.
import { show } from './dom.js'
import { follow } from './feed.js'
import { ask, place } from './server.js'
import * as cluster from './panels/cluster.js'
import * as copied from './panels/copied.js'
import { counts } from './panels/counts.js'
import * as course from './panels/course.js'
import { actions as faulting, askFaults, faults } from './panels/faults.js'
import { finding, followed } from './panels/finding.js'
import { groups } from './panels/groups.js'
import { index } from './panels/index.js'
import { lanes } from './panels/lanes.js'
import { memory } from './panels/memory.js'
import { readers } from './panels/readers.js'
import * as saving from './panels/saving.js'
import * as sending from './panels/sending.js'
import { details, story } from './panels/story.js'
import { moment, past } from './panels/past.js'
import { start } from './panels/start.js'
import { offered, status, welcome } from './panels/top.js'
import { transactions } from './panels/transactions.js'
import { views } from './panels/views.js'
import { held, wire } from './panels/wire.js'
import { announce } from './announce.js'
import { hasLocks } from './deliveries.js'
import { knowDemos } from './demotopics.js'
import { linked, remember } from './link.js'
import * as paging from './paging.js'
import * as player from './player.js'
import { press } from './press.js'
import { parseRecord, showsRecords } from './records/address.js'
import { Store } from './store.js'
import { chooseFirstView, showsStart, showView } from './tabs.js'
import { View } from './view.js'
import { forgetAnswers } from './why.js'

const store = new Store()
const byId = id => document.getElementById(id)

// The user's choices, and server data that is not part of the state. A link may preset choices.
const link = linked(location)
const page = {
  topic: link.topic, chosen: null, rules: [], offered: link.faults, demos: [], trouble: '', ready: false,
  running: null, played: null, unfolded: false, lesson: link.lesson, only: link.only,
  view: 'wire', group: null, more: { options: false, faults: false }, names: false, sought: parseRecord(link.record),
}

const panels = { counts, lanes, memory, transactions, readers, wire, story, lists: index, clients: course.clients }

// parts are the panels with their own buttons. Each draws itself from the view and the page; a click on data-do="name" calls its action
// of that name.
const parts = { cluster, sending, course, saving }

function draw() {
  if (showsRecords()) return drawAroundRecords()
  if (page.sought && page.ready && store.fresh) attempt(chooseRecord)
  const run = page.running, focused = document.activeElement, log = focused.closest('.lane')
  if (run) store.seekTime(run.moment)
  const view = new View(store, page.topic, page.chosen)
  if (!run) view.scene = course.sceneOf(view)
  course.arrange(document.body, page, store)
  const covered = player.drawStage(page, store)
  if (showsStart()) show(byId('start'), start(store, page.demos))
  else if (!covered) drawPanels(view)
  show(byId('place'), place(store))
  show(byId('status'), status(view))
  show(byId('trouble'), page.trouble)
  const chosen = run && details(new View(store, '', page.chosen, run)) || details(view)
  drawDetails(chosen)
  document.body.classList.toggle('back-then', store.at !== null)
  document.body.classList.toggle('untold', store.loaded && !store.live.live)
  if (page.ready) document.body.removeAttribute('aria-busy')
  if (!run) announce(view) // a demo has its own narration
  // The browser removes the focus from an element that is moved. If the focused batch is no longer drawn, the oldest batch of its log
  // gets the focus.
  const heir = focused.isConnected ? focused : log?.querySelector('g[data-do]')
  if (heir && heir !== document.activeElement) heir.focus({ preventScroll: true })
}

let revealed = null // the item whose details were last scrolled into sight

function drawDetails(content) {
  byId('chosen').hidden = !content
  show(byId('details'), content)
  if (content && revealed !== page.chosen && !store.finding) byId('chosen').scrollIntoView({ block: 'nearest' })
  revealed = content ? page.chosen : null
}

// drawAroundRecords draws what all views share. The view of records draws itself.
function drawAroundRecords() {
  document.body.classList.remove('staged', 'folded', 'taught', 'alone')
  show(byId('place'), place(store))
  document.body.removeAttribute('aria-busy')
}

// chooseRecord shows the details of the batch with the record that a link names.
async function chooseRecord() {
  const { topic, partition, offset } = page.sought, name = `${topic}-${partition}`
  const log = store.live.topics.find(t => t.name === topic)?.partitions.find(p => p.partition === partition)
  const hasIt = b => b.base <= offset && offset <= b.last
  page.sought = page.chosen = null
  const batch = log?.batches.find(hasIt) ?? (log && await paging.turnTo(store, name, [offset + 1]))?.find(hasIt)
  if (batch) page.chosen = `batch ${name}/${batch.base}`
  else throw new Error(`This view has no batch of ${name} at offset ${offset}.`)
}

function drawPanels(view) {
  const wide = byId('lanes').clientWidth // also that of a tab that is not shown
  const all = [...Object.keys(panels), ...Object.keys(parts)]
  const widths = new Map(all.map(id => [id, byId(id).clientWidth || wide])) // read first: a change forces a new layout
  for (const [id, panel] of Object.entries(panels)) show(byId(id), panel(view, widths.get(id)))
  for (const [id, part] of Object.entries(parts)) show(byId(id), part.draw(view, page, widths.get(id)))
  show(byId('views'), views(page.view, store.live.live))
  show(byId('groups'), groups(view, page.group))
  show(byId('names'), page.topic ? `Topic ${page.topic}` : 'Topics, groups and brokers')
  byId('names').setAttribute('aria-expanded', page.names)
  show(byId('past'), past(store))
  show(byId('moment'), moment(store))
  const when = byId('when')
  if (when) when.value = store.at ?? when.max
  show(byId('faults'), faults(view, page))
  show(byId('held'), held(view, page.rules))
  show(byId('offered'), offered(view, page.offered))
  show(byId('test'), copied.draw())
  show(byId('welcome'), welcome(view, page))
  show(byId('finding'), finding(view))
  show(byId('followed'), followed(view))
}

// does maps each name to the handler for a click on an element with data-do="name".
const does = {
  ...faulting,
  ...copied.actions,
  ...paging.actions,
  choose(what) { page.chosen = page.chosen === what ? null : what },
  unchoose() {
    const opener = [...document.querySelectorAll('[data-do=choose]')].find(e => e.dataset.arg === page.chosen)
    opener?.focus({ preventScroll: true })
    page.chosen = null
  },
  view(name) { page.view = name },
  more(what) { page.more[what] = !page.more[what] },
  names() { page.names = !page.names },
  topic(name) {
    chooseTopic(name)
    closeNames()
  },
  group(id) {
    Object.assign(page, { view: 'groups', group: id })
    closeNames()
    byId('groups').parentElement.scrollTop = 0
    byId('views').scrollIntoView({ block: 'nearest' })
  },
  seek(n) { store.seek(Number(n)) },
  now() { store.seek(null) },
  decline() { page.offered = [] },
}

for (const part of [...Object.values(parts), player]) Object.assign(does, part.actions)

// act runs the action of an element. Sending a record or injecting a fault returns the page from the past to the present.
// After a return to the logs it waits for the events that the page has missed, because a reset among them would end the action's result.
function act(element) {
  if (store.at !== null && !page.running && element.closest('.dock')) store.seek(null)
  const { do: name, arg } = element.dataset, run = () => does[name](arg, page, store)
  const behind = element.closest('#logs') && store.catchingUp()
  return attempt(() => press(element, behind ? () => behind.then(run) : run))
}

// attempt calls an action, stores its error message for display, and schedules a redraw.
async function attempt(what) {
  page.trouble = ''
  try {
    await what()
  } catch (error) {
    page.trouble = error.message
  }
  store.changed()
}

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

document.addEventListener('keydown', key => player.stepWithKey(key, page, store))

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

// closeNames closes the lists in a narrow window, where they are behind a button.
function closeNames() {
  if (page.names) byId('names').focus()
  page.names = false
}

document.addEventListener('input', input => {
  if (input.target.id === 'when') store.seek(input.target.valueAsNumber >= (store.events.at(-1)?.n ?? 0) ? null : input.target.valueAsNumber)
  else if (!input.target.closest('#sending, #filter')) return
  store.changed()
})

addEventListener('hashchange', () => {
  showView()
  if (showsRecords()) {
    page.lesson = ''
    drawAroundRecords()
    return attempt(() => course.open(page, store))
  }
  const { topic, faults, lesson, only, record } = linked(location)
  Object.assign(page, { topic, offered: faults, lesson, only, sought: parseRecord(record) })
  sending.aim(topic)
  player.followAddress(page, store)
  if (record || showsStart()) store.seek(null)
  if (started) attempt(() => course.open(page, store))
  else startLogs()
  store.changed()
})

// followRules fetches the fault rules. The header reports a server that fails, and the stream of events asks again when it is back.
async function followRules() {
  if (store.live.faults) await askFaults(page).catch(() => {})
  store.changed(store.rest())
}

// forget drops what the page remembers of a deleted topic, or of all that a restart or a reset has ended if topic is ''.
function forget(topic) {
  const isEnded = one => !topic || one?.topic === topic
  forgetAnswers()
  paging.forgetPlaces(topic)
  if ([sending.reading(), ...sending.answers].some(isEnded)) sending.forget()
  if (page.played?.steps.some(isEnded)) page.played = null
  if (!topic || page.chosen?.includes(`${topic}-`)) page.chosen = null
  if (topic) return
  Object.assign(page, { rules: [], trouble: '' })
  copied.forget()
  followRules()
}

async function loadDemos() {
  page.demos = await ask('GET', 'api/demos')
  if (!store.live.saved) knowDemos(page.demos) // a saved session lists only its own demo
}

let started = false

// startLogs starts following the cluster. It is called when the start or the view of logs is first shown.
async function startLogs() {
  started = true
  await follow(store, followRules)
  if (store.finding) {
    page.chosen = store.finding.chosen
    store.seek(store.finding.event || null)
  }
  await followRules()
  if (!store.live.read_only || store.live.saved) await attempt(loadDemos)
  if (page.lesson) await attempt(() => course.open(page, store))
  page.ready = true
  store.changed()
}

await chooseFirstView()
store.onChange(draw)
store.onEnd(forget)
addEventListener('resize', () => store.changed())
const resized = new ResizeObserver(() => store.changed(store.rest())) // a redraw may resize them, or show logs that had no width
for (const element of [document.body, byId('lanes')]) resized.observe(element)
setInterval(() => {
  if (store.state.transactions.some(t => t.state === 'Ongoing') || hasLocks(store.state)) store.changed(store.rest())
}, 1000)

showView()
if (showsRecords()) drawAroundRecords()
else if (!started) await startLogs()
