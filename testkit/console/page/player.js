// @ts-check
// Plays demos in the page: starts and stops them, draws the stage, and handles its buttons and keys.
import { show } from './dom.js'
import { drawFitting } from './layouts.js'
import { linked, remember } from './link.js'
import { release } from './press.js'
import { poster } from './panels/demos.js'
import { outages } from './panels/picture.js'
import { stage } from './panels/stage.js'
import { showsRecords } from './records/address.js'
import { options, Run } from './run.js'
import { ask } from './server.js'
import { showsStart, showView } from './tabs.js'
import { View } from './view.js'

/** @typedef {import('./store.js').Store} Store */
/** @typedef {import('./run.js').Demo} Demo */
/**
 * The fields of the page's state that the player uses.
 * @typedef {object} Page
 * @property {Demo[]} demos
 * @property {Run | null} running the demo on the stage
 * @property {Run | null} played the last demo, which a saved session includes
 * @property {boolean} unfolded whether the other panels are shown below the stage
 * @property {string | null} chosen
 * @property {any[]} rules the active fault rules
 */

/** @type {Promise<void> | null} settles when the server has stopped the previous demo */
let closing = null

/** @type {Run | null} the run that was drawn last */
let drawn = null

/** @param {string} id */
const byId = id => /** @type {HTMLElement} */ (document.getElementById(id))

/**
 * drawStage draws the running demo, or offers the one that the address names. It reports whether that hides the other panels.
 * @param {Page} page
 * @param {Store} store
 */
export function drawStage(page, store) {
  const run = page.running
  const waiting = run || showsStart() ? null : offered(page)
  const folded = run ? !page.unfolded : Boolean(waiting) && linksOnlyToDemo()
  document.body.classList.toggle('staged', Boolean(run) || folded)
  document.body.classList.toggle('folded', folded)
  if (run) drawRun(run, page, store)
  else show(byId('stage'), waiting && poster(waiting, folded))
  return folded
}

/**
 * offered returns the demo that the address names. A saved session has no start, so it offers its demo here.
 * @param {Page} page
 */
const offered = page => page.demos.find(demo => demo.name === linked(location).demo || document.body.classList.contains('saved'))

function linksOnlyToDemo() {
  const { demo, topic, faults, lesson, record } = linked(location)
  return Boolean(demo) && !topic && !lesson && !record && faults.length === 0
}

/**
 * drawRun shows the run, scrolled to its newest step.
 * @param {Run} run
 * @param {Page} page
 * @param {Store} store
 */
function drawRun(run, page, store) {
  const view = new View(store, '', page.chosen, run)
  const following = page.demos[page.demos.findIndex(demo => demo.name === run.name) + 1]
  const next = linked(location).demo ? following : undefined // a lesson's demo leads back to the lesson
  const hadFocus = run !== drawn || byId('stage').contains(document.activeElement)
  drawn = run
  drawFitting(byId('stage'), run, layout => show(byId('stage'), stage(view, layout, { rules: page.rules, next })))
  if (hadFocus) keepFocus()
  if (run.seen === run.shown) return
  run.seen = run.shown
  document.getElementById('told')?.scrollTo(0, byId('told').scrollHeight)
}

// keepFocus moves the focus to the button Next, or else to the ending, if the focused button has been removed or hidden.
function keepFocus() {
  const focused = document.activeElement
  if (focused !== document.body && focused?.checkVisibility()) return
  const heir = /** @type {HTMLElement | null} */ (byId('stage').querySelector('.toolbar [data-do="forward"], .ending'))
  heir?.focus({ preventScroll: true })
}

/**
 * begin runs a demo on the stage, where it stays until the user leaves it.
 * @param {string} name
 * @param {Page} page
 * @param {Store} store
 */
async function begin(name, page, store) {
  const named = (/** @type {Demo[]} */ demos) => /** @type {Demo} */ (demos.find(demo => demo.name === name))
  close(page, store)
  if (linked(location).demo) remember('demo', name)
  const run = new Run(named(page.demos), { ...options, lastEvent: () => store.events.at(-1) }, () => store.changed())
  Object.assign(page, { running: run, played: run, chosen: null })
  store.changed()
  try {
    await closing // the server runs one demo at a time
    /** @type {Demo[]} */
    const demos = await ask('GET', 'api/demos')
    run.demo = named(demos) // where it plays depends on which brokers are running
    run.blocker = demos.find(demo => demo.playing)
    release('demo', 'watch', 'again', 'replace', 'recover') // the stage now shows the run, and these buttons may end it
    if (page.running === run && !run.blocker) await run.play()
  } finally {
    if (run.steps.length === 0 && !run.blocker && page.running === run) page.running = null // it never started
  }
}

/**
 * close stops the running demo, if there is one.
 * @param {Page} page
 * @param {Store} store
 */
function close(page, store) {
  if (!page.running) return
  closing = page.running.close()
  Object.assign(page, { running: null, unfolded: false })
  store.seek(null)
}

/**
 * followAddress closes the running demo if the address has changed to something else.
 * @param {Page} page
 * @param {Store} store
 */
export function followAddress(page, store) {
  const { demo, lesson, record } = linked(location)
  const anotherDemo = demo && demo !== page.running?.name
  if (anotherDemo || lesson || record || showsStart()) close(page, store)
}

/**
 * onRun makes an action that needs a running demo.
 * @param {(run: Run, arg: string) => void} action
 */
const onRun = action => (/** @type {string} */ arg, /** @type {Page} */ page) => page.running && action(page.running, arg)

/** @type {Record<string, (arg: string, page: Page, store: Store) => unknown>} the handlers of clicks on data-do="name" */
export const actions = {
  // demo runs a demo. That of a lesson gets an entry in the history with the same address, so that Back returns to the lesson as it was.
  demo(name, page, store) {
    if (linked(location).lesson && !page.running) {
      if (!history.state?.fromLesson) history.pushState({ fromLesson: true }, '')
      addEventListener('popstate', () => followAddress(page, store), { once: true })
    }
    return begin(name, page, store)
  },
  // watch runs a demo from the start, to which Close and the browser's Back return.
  watch(name, page, store) {
    history.pushState({ fromStart: true }, '', `#demo=${name}`)
    showView()
    return begin(name, page, store)
  },
  again: (_, page, store) => page.running && begin(page.running.name, page, store),
  // replace stops the demo that is in the way, if it still plays.
  async replace(_, page, store) {
    /** @type {Demo[]} */
    const demos = await ask('GET', 'api/demos')
    const other = demos.find(demo => demo.playing)
    if (other) await ask('POST', `api/demos/${encodeURIComponent(other.name)}/stop`)
    await actions.again('', page, store)
  },
  async recover(_, page, store) {
    await Promise.all(outages(page.rules).map(rule => ask('POST', `api/faults/${rule.id}/end?early=true`))) // waits for the brokers
    page.rules = (await ask('GET', 'api/faults')).rules
    await actions.again('', page, store)
  },
  leave(_, page, store) {
    close(page, store)
    if (history.state?.fromStart || history.state?.fromLesson) return history.back()
    remember('demo', '')
    if (showsStart()) remember('view', 'logs') // the demo was all that the address selected
  },
  option(name, page) {
    if (name === 'fast') options.fast = !options.fast
    else options.asking = !options.asking
    if (page.running) page.running.asking = options.asking
  },
  unfold(_, page) {
    page.unfolded = !page.unfolded
  },
  pause: onRun(run => (run.paused ? run.resume() : run.pause())),
  forward: onRun(run => run.forward()),
  back: onRun(run => run.rewind(run.shown - 1)),
  scene: onRun((run, end) => run.rewind(Number(end))),
  guess: onRun((run, answer) => run.answer(answer)),
  tab: onRun((run, id) => Object.assign(run, { tab: id, seen: 0 })),
  pace: onRun((run, by) => {
    run.change(Number(by))
    options.speed = run.speed
  }),
  noQuestions: onRun(run => {
    options.asking = run.asking = false
    run.forward()
  }),
}

/** @type {Record<string, string>} Presentation remotes send Page Up and Page Down. */
const moves = { ArrowLeft: 'back', PageUp: 'back', ArrowRight: 'forward', PageDown: 'forward' }

/**
 * stepWithKey pauses the running demo and steps through it, if key is an arrow that nothing else has used.
 * @param {KeyboardEvent} key
 * @param {Page} page
 * @param {Store} store
 */
export function stepWithKey(key, page, store) {
  const modified = key.altKey || key.ctrlKey || key.metaKey || key.shiftKey
  const typing = /** @type {Element} */ (key.target).closest('input:not([type=checkbox]), select, textarea')
  if (!moves[key.key] || key.defaultPrevented || modified || typing || !page.running || showsRecords()) return
  key.preventDefault()
  page.running.pause()
  actions[moves[key.key]]('', page, store)
  store.changed(0)
}
