// The course: short lessons, each with a task on this page's brokers. Each run of a lesson has a new topic, and the page shows that
// topic's logs and the panels that the lesson needs.
import { askToClean } from '../cleanup.js'
import { resultsOf } from '../demotopics.js'
import { h } from '../dom.js'
import { commandOf, exercises, setup } from '../exercises.js'
import { factsOf, failedOf, fateOf, senderOf } from '../facts.js'
import { beforeLesson } from '../hints.js'
import { keep, kept } from '../kept.js'
import { lessons } from '../lessons.js'
import { createTopics, freeTopic } from '../lessontopics.js'
import { remember } from '../link.js'
import { inTab, program, reach } from '../reach.js'
import { plural, short } from '../words.js'
import { actions as consuming, consumers, makeRoom, running, stopAll } from './consumers.js'
import { isStep } from './faults.js'
import { actions as processing, crashes, holding, processor } from './processor.js'
import { answers, choices, forget, reading } from './sending.js'
import { actions as working, activities, workers } from './workers.js'

const ending = { id: 'repair', name: 'Repair three programs', shows: [] } // follows the lessons, and needs no broker
const pages = [...lessons, ending]

const heldHint = '*Hold requests* is still on, so each send waits. Press *End the hold*.'

const longestName = 18 // characters of a record on an arrow

const finished = new Set() // the lessons that this page has seen done; the browser may forbid storage
// latest has the lesson that was opened last, its topic once that exists, its number of completed steps, and the feedback for the last one, with
// the changes until then and whether a hint has hidden it. after is the number of the last event before the lesson.
let latest = null
let current = null // latest, unless the user is visiting another view
let formUser = null // the run whose choices the form has
let unread = null // true until the title of a new lesson has the focus; null before the first lesson

export const actions = {
  ...consuming,
  ...working,
  ...processing,
  beginAgain(_, page, store) {
    close()
    open(page, store)
  },
  leaveCourse: close,
  // clean deletes the topics of demos and lessons, except that of a lesson that is shown or has consumers.
  clean: () => askToClean((running.length > 0 ? latest : current)?.topic),
}

// open shows the lesson that the page's address names. Without one, the latest lesson and its consumers wait for the user's return.
export function open(page, store) {
  const lesson = page.lesson && (pages.find(l => l.id === page.lesson) ?? next())
  if (unread === null) follow(page, store)
  unread = Boolean(lesson)
  if (lesson && lesson !== latest?.lesson) begin(lesson)
  current = lesson ? latest : null
  if (!lesson) return makeRoom()
  if (page.lesson !== lesson.id) remember('lesson', lesson.id) // #lesson=next depends on the user's progress
  page.topic = current.topic || freeTopic(lesson, store)
  page.chosen = null
  store.seek(null)
  scrollTo(0, 0)
  lendForm(store)
}

function begin(lesson) {
  close()
  forget()
  crashes.length = 0
  latest = { lesson, topic: '', isCreating: false, error: '', step: 0, said: '', changes: 0, wasHinted: false, after: 0 }
}

// close ends the latest lesson.
function close() {
  stopAll()
  latest = null
}

// lendForm resets the form if it has the choices of another lesson, or of none. They can be in fields that are hidden now.
function lendForm(store) {
  if (formUser === current) return
  formUser = current
  document.querySelector('#sending form')?.reset()
  store.changed()
}

// follow registers the course's listeners.
function follow(page, store) {
  store.onChange(() => {
    if (unread) unread = !focused()
    prepare(page, store)
    revealEnd()
  })
  store.onEnd(end)
}

// revealEnd scrolls once to the end of a lesson with the cards of brokers. On a phone, its steps stay above them only until it is done.
function revealEnd() {
  const buttons = document.querySelector('[data-lesson][data-done] .onward')
  if (!buttons || !current?.lesson.shows.includes('cluster') || current.isRevealed) return
  current.isRevealed = true
  buttons.scrollIntoView({ block: 'end' })
}

// end stops the latest lesson if one of its topics was deleted. topic is '' after a restart or a reset.
function end(topic) {
  if (!latest?.topic || !['', latest.topic, resultsOf(latest.topic)].includes(topic)) return
  stopAll()
  forget()
  const cause = topic ? `The topic \`${topic}\` was deleted` : 'The brokers were restarted or reset'
  Object.assign(latest, { topic: '', said: '', error: `${cause}, so this lesson has ended. Press *Begin again*.` })
}

// prepare creates the topics of the open lesson, as soon as the page knows that all brokers are up.
async function prepare(page, store) {
  const run = current
  if (!run || run.isCreating || run.lesson === ending || !store.fresh) return
  if (lack(run.lesson, store.live) || failedOf(store.live).length > 0) return
  run.isCreating = true
  run.after = store.live.event
  try {
    run.topic = await createTopics(run.lesson, store)
    if (run === current) page.topic = run.topic
  } catch (error) {
    run.error = `The lesson cannot begin: ${error.message}. Press *Begin again*.`
  }
  store.changed()
}

// reached returns the open lesson, with the properties that its steps have added so far.
const reached = ({ lesson, step } = current) => Object.assign({}, lesson, ...lesson.steps?.slice(0, step + 1).map(s => s.adds) ?? [])

// focused moves the focus to the lesson's title, for keyboards and screen readers. It returns false if that is not drawn yet.
function focused() {
  const name = document.querySelector(`[data-lesson="${current?.lesson.id}"] h2`)
  name?.focus()
  return Boolean(name)
}

// doneLessons returns the ids of the lessons that are done, in this tab or in another one.
const doneLessons = () => [...new Set([...kept().done, ...finished])]

// next returns the lesson that the user has not finished, or else the first one that is not done.
const next = () =>
  latest?.step < latest?.lesson.steps?.length ? latest.lesson : lessons.find(l => !doneLessons().includes(l.id)) ?? lessons[0]

// arrange sets the classes and attributes of body that select the panels of a lesson.
export function arrange(body, page, store) {
  body.classList.toggle('taught', Boolean(current) && !page.running)
  body.classList.toggle('alone', Boolean(current) && page.only)
  body.dataset.shows = current ? panelsOf(current, store).join(' ') : ''
}

// panelsOf returns the panels of a run. Nothing can be sent before its topic exists. The card of a broker can end its failure.
function panelsOf({ lesson, topic }, store) {
  if (lesson === ending) return []
  return [...topic ? lesson.shows : ['nothing'], ...failedOf(store.live).length > 0 ? ['cluster'] : []]
}

// sceneOf returns what the logs and requests of the open lesson show, or null without a lesson.
export function sceneOf(view) {
  if (!current?.topic || view.topic !== current.topic) return null
  const { about = {} } = reached(), { topic } = view
  return {
    topic, about: { ...about, group: about.group && topic }, crashes, after: current.after,
    noteOn: (p, b) => p.topic === topic ? noteOn(view, b) : null,
    sentIn(x) {
      const send = senderOf(answers, x)
      return short(send?.key || send?.sent?.records[0]?.value || '', longestName)
    },
  }
}

// noteOn returns the note above a record that a crash has lost or repeated, or null.
function noteOn(view, b) {
  const crash = crashes.findLast(c => c.record?.offset === b.base), fate = crash && fateOf(view, crash.record)
  if (fate?.lost) return { class: 'fate-lost', text: 'never processed' }
  return fate?.results > 1 ? { class: 'fate-doubled', text: `${fate.results} results` } : null
}

export function draw(view, page) {
  lendForm(view.store)
  if (!current) return null
  if (current.lesson === ending) return repairs(view, page)
  const { lesson } = current, lacks = lack(lesson, view.store.live), number = lessons.indexOf(lesson) + 1
  const facts = sceneOf(view) && view.partitions().some(p => p.topic === view.topic) ? factsOf(view, knownTo(page, view)) : null
  if (facts) advance(facts, view.store)
  const done = current.step === lesson.steps.length
  if (done) note(lesson)
  const hint = current.error || !done && (page.rules.some(isStep) ? heldHint : hintOf(facts, view))
  if (hint) current.wasHinted = true
  if (current.wasHinted && facts && hasChanged(facts)) current.said = '' // it may no longer be true when the hint goes
  return h('div', { class: 'lesson', 'data-key': lesson.id, 'data-lesson': lesson.id, 'data-done': done },
    !page.only && contents(lesson),
    h('h2', { tabindex: -1 }, page.only ? lesson.name : `${number}. ${lesson.name}`),
    h('p', { class: 'text' }, marked(lesson.text)),
    lacks ? h('div', { class: 'lacks' }, lacks) : [
      h('div', { class: 'task' },
        h('ol', { class: 'todo' }, lesson.steps.map((s, i) => step(s, i))),
        h('div', { class: 'feedback', role: 'status' }, feedback(lesson, hint, done))),
      done && lesson.limits && h('details', { class: 'limits' }, h('summary', {}, 'Versions and limits'), marked(lesson.limits)),
    ],
    h('div', { class: 'onward' }, onward(lesson, page, done)))
}

// clients draws the consumers that the user controls in the open lesson, if it has any.
export function clients(view) {
  if (!current?.topic) return null
  const lesson = reached(), { topic } = current
  if (lesson.consumers) return [h('h2', {}, 'Consumers'), consumers(view, topic, lesson.consumers)]
  if (lesson.workers) return [h('h2', {}, 'Workers'), workers(view, topic)]
  return lesson.processor && [h('h2', {}, 'Consumer'), processor(topic)]
}

// repairs draws the end of the course.
function repairs(view, page) {
  const commands = text => h('pre', { tabindex: 0 }, text)
  return h('div', { class: 'lesson', 'data-key': ending.id, 'data-lesson': ending.id },
    !page.only && contents(ending),
    h('h2', { tabindex: -1 }, ending.name),
    h('p', {}, marked('`oncelog try` runs a program many times, lets one thing fail in each run, and names its guarantee. ' +
      'It calls exactly once *effectively once*. Run each command, read why it fails, and edit the program until it passes.')),
    h('div', {}, 'You need oncelog, Python, and a terminal in a clone of oncelog’s repository:', commands(setup)),
    h('ol', { class: 'exercises' }, exercises.map(e => h('li', {},
      h('p', {}, h('b', {}, `${e.file}. `), marked(e.task)),
      commands(commandOf(e, program(view.store))),
      h('details', {}, h('summary', {}, 'Hint'), marked(e.hint))))),
    h('div', { class: 'onward' }, onward(ending, page, false)))
}

// knownTo returns what only the page knows about the open lesson, for factsOf.
const knownTo = (page, view) => ({
  form: choices(), rules: page.rules, answers, reader: reading(), consumers: running, held: holding(), crashes,
  workers: current.lesson.workers ? activities(view, view.topic) : [],
})

// advance completes all steps that the facts show as done.
function advance(facts, store) {
  const { steps } = current.lesson
  while (current.step < steps.length && steps[current.step].done(facts)) {
    current.said = steps[current.step++].then(facts)
    current.changes = changesIn(facts)
    current.wasHinted = false
    store.changed() // the next step may add to the panels that are already drawn
  }
}

// changesIn counts what has happened to a lesson's records.
const changesIn = facts => facts.stored.length + facts.deliveries.length + facts.crashes.length

// hasChanged reports whether something has happened since the last step, such as the timeout of its transaction.
const hasChanged = facts => changesIn(facts) > current.changes || facts.outcome === 'abort' && !facts.endedByUser

function note(lesson) {
  if (finished.has(lesson.id)) return
  finished.add(lesson.id)
  keep({ done: doneLessons() })
}

function step(s, i) {
  const state = i < current.step ? 'done' : i === current.step ? 'now' : 'later'
  return h('li', { class: state, 'data-state': state, 'aria-current': state === 'now' && 'step' },
    h('span', { class: 'tick', 'aria-hidden': 'true' }, state === 'done' ? '✓' : i + 1), h('span', {}, marked(s.do), state === 'done' && h('span', { class: 'unseen' }, ' Done.')))
}

// hintOf returns the hint for the present step, if there is one. A step is not judged while an action is under way.
function hintOf(facts, view) {
  const { lesson, step } = current
  if (!facts) return !current.topic && beforeLesson(failedOf(view.store.live))
  return lesson.hint?.(facts) || !facts.isBusy && lesson.steps[step].hint?.(facts)
}

function feedback(lesson, hint, done) {
  return [
    current.said && !hint && h('p', { class: 'good', 'data-key': 'said' }, '✓ ', marked(current.said)),
    hint && h('p', { class: 'hint', 'data-key': 'hint' }, marked(hint)),
    done && h('p', { class: 'insight', 'data-key': 'insight' }, marked(lesson.insight)),
  ]
}

function onward(lesson, page, done) {
  const following = pages[pages.indexOf(lesson) + 1], hold = lesson !== ending && !done && page.rules.find(isStep)
  return [
    hold && h('button', { type: 'button', class: 'main', 'data-do': 'heal', 'data-arg': hold.id, 'data-key': 'hold' }, 'End the hold'),
    Boolean(current.error) && h('button', { type: 'button', class: 'main', 'data-do': 'beginAgain', 'data-key': 'again' }, 'Begin again'),
    !page.only && following && h('a', { class: done ? 'button main' : 'button', href: `#lesson=${following.id}`, 'data-key': 'next' }, done ? `Next: ${following.name}` : 'Skip'),
    page.demos.some(d => d.name === lesson.demo) && h('button', { type: 'button', 'data-do': 'demo', 'data-arg': lesson.demo, 'data-key': 'demo', title: 'A demo shows it step by step. Close it to come back.' }, 'See it in slow motion'),
    !page.only && h('a', { href: '#', 'data-do': 'leaveCourse', 'data-key': 'leave' }, 'Leave the course'),
  ]
}

const contents = lesson => h('nav', { 'aria-label': 'Lessons' }, h('ol', {}, pages.map((l, i) => {
  const done = doneLessons().includes(l.id)
  return h('li', {}, h('a', { href: `#lesson=${l.id}`, title: l.name, class: done && 'done', 'aria-current': l === lesson && 'page', 'aria-label': `${i + 1}. ${l.name}${done ? ' (done)' : ''}` },
    done ? '✓' : l === ending ? '★' : i + 1))
})))

// invitation returns what the course is or how far the user has come, and the link to start or continue it.
export function invitation() {
  const done = doneLessons().length, continues = (done > 0 || latest?.step > 0 || next() !== lessons[0]) && done < lessons.length
  return [
    h('p', {}, done > 0 ? `You have done ${done} of ${plural(lessons.length, 'lesson')}.`
      : `Learn how records are lost and duplicated, and what prevents it. The ${lessons.length} lessons take about 30 minutes.`),
    h('p', {}, h('a', { class: 'button', href: '#lesson=next' }, continues ? `Continue with “${next().name}”` : 'Start the course')),
  ]
}

// lack returns a message about what a lesson needs and how to get it, or null if nothing is missing.
function lack(lesson, state) {
  const faults = lesson.shows.some(panel => ['faults', 'cluster'].includes(panel)), brokers = lesson.brokers ?? 1
  if (state.records && (!faults || state.faults) && state.nodes.length >= brokers) return null
  const what = state.nodes.length < brokers ? plural(brokers, 'broker') : faults ? 'faults' : 'a broker that the console can write to'
  if (reach({ live: state }) === 'tab') return h('p', {}, `This lesson needs ${what}. `, inTab(brokers))
  return [h('p', {}, `This lesson needs ${what}. Stop this broker first, with Ctrl-C. Then run this, and reload the page:`),
    h('p', {}, h('code', {}, `${program({ live: state })} dev --brokers 3 --faults`))]
}

// marked renders *buttons* in bold, and `typed text` as code.
const marked = text => text.split(/(\*[^*]+\*|`[^`]+`)/).map(part => part[0] === '*' ? h('b', {}, part.slice(1, -1)) : part[0] === '`' ? h('code', {}, part.slice(1, -1)) : part)
