// @ts-check
// The stage shows one demo and nothing else: a bar of controls, and below it a scene or the ending. A scene has a heading, a sentence,
// and a picture, beside which stand the requests, the steps or the client's code.
import { h } from '../dom.js'
import { speeds } from '../run.js'
import { guessed, guesses, moodOf, totals } from '../verdict.js'
import { aside, firstTab, line, tabs } from './aside.js'
import { option } from './demos.js'
import { ending, failure, occupied } from './ending.js'
import { fates } from './fates.js'
import { picture } from './picture.js'
import { canSave } from './saving.js'

/** @import { View } from '../view.js' */
/** @import { Demo, Run } from '../run.js' */
/** @import { Layout } from '../layouts.js' */

/**
 * stage draws a run.
 * @param {View} view
 * @param {Layout} layout
 * @param {{ rules?: any[], next?: Demo }} context the active fault rules, and the demo to offer at the end
 */
export function stage(view, layout, { rules = [], next } = {}) {
  /** @type {Run} */
  const run = view.run
  const [heading, ...body] = run.blocker ? occupied(run.blocker) : run.failure ? failure(run) : run.done ? ending(run) : []
  const results = (run.done ? run.scenes : run.scenes.slice(-1)).map(scene => scene.result).filter(result => result !== undefined)
  const sum = results.length > 0 ? totals(results) : null
  const facts = {
    'data-demo': run.name,
    'data-shown': run.shown,
    'data-done': run.done,
    'data-lost': sum?.lost,
    'data-doubled': sum?.doubled,
    'data-dirty': sum?.dirty,
  }
  return h(
    'div',
    { class: 'headline', ...facts },
    bar(run, next, canSave(view.store)),
    heading
      ? h('div', { class: 'ending', 'data-key': 'ending', tabindex: 0, role: 'status' }, h('div', {}, h('h2', {}, heading), body))
      : h('div', { class: 'act', 'data-key': 'act' }, title(run), sentence(run), scenery(view, layout, rules)),
  )
}

/**
 * @param {string} action
 * @param {string} text
 * @param {object} [more] attributes
 */
const button = (action, text, more) => h('button', { type: 'button', 'data-do': action, 'data-key': text, ...more }, text)

/**
 * @param {Run} run
 * @param {Demo | undefined} next
 * @param {boolean} saves
 */
function bar(run, next, saves) {
  const playing = [
    button('pause', run.paused ? 'Play' : 'Pause', { 'data-key': 'pause' }),
    button('forward', 'Next →', { class: 'main', title: 'Right arrow' }),
  ]
  const over = next && !run.failure && button('demo', 'Next demo →', { class: 'main', 'data-arg': next.name, title: next.question })
  return h(
    'div',
    { class: 'toolbar' },
    h('p', { class: 'soft' }, h('b', {}, run.name), ' ', h('span', {}, run.demo.question)),
    h(
      'div',
      { class: 'controls', role: 'group', 'aria-label': 'Demo' },
      !run.blocker && [
        button('back', '← Back', { title: 'Left arrow', 'aria-disabled': run.shown <= 1 }),
        run.done ? over : playing,
        h('button', { type: 'button', popovertarget: 'demo-menu', 'aria-label': 'More', title: 'More', 'data-key': 'more' }, '⋯'),
        menu(run, saves),
      ],
      button('leave', '✕', { 'aria-label': 'Close the demo', title: 'Close the demo' }),
    ),
  )
}

/**
 * @param {Run} run
 * @param {boolean} saves
 */
function menu(run, saves) {
  const closing = { popovertarget: 'demo-menu', popovertargetaction: 'hide' }
  const pace = h(
    'p',
    { class: 'options' },
    button('pace', 'Slower', { 'data-arg': -1, 'aria-disabled': run.speed === speeds[0] }),
    h('span', { role: 'status' }, `${run.speed}×`),
    button('pace', 'Faster', { 'data-arg': 1, 'aria-disabled': run.speed === speeds.at(-1) }),
  )
  return h(
    'div',
    { id: 'demo-menu', popover: true, 'data-key': 'menu' },
    !run.fast && pace,
    option('asking', 'Ask me questions'),
    option('fast', 'Next run without pauses'),
    button('again', 'Run again', closing),
    button('unfold', 'All panels', closing),
    saves && button('save', 'Save', closing),
  )
}

/** @param {Run} run */
function title({ scenes, demo }) {
  const scene = scenes.at(-1)
  if (!scene) return h('h2', {}, 'The demo begins…')
  return h('h2', {}, demo.scene_count > 1 && h('span', { class: 'soft' }, `${scenes.length} of ${demo.scene_count} `), scene.name)
}

/**
 * sentence draws the verdict of the scene, or else its latest explanation.
 * @param {Run} run
 */
function sentence(run) {
  const scene = run.scenes.at(-1)
  const said = scene?.result
    ? [h('b', { class: moodOf(scene.result) }, `${scene.result.verdict}. `), guessed(scene)]
    : scene?.steps.findLast(step => step.kind === 'explain')?.what
  return h('p', { class: 'said', role: 'status' }, said)
}

/**
 * @param {View} view
 * @param {Layout} layout
 * @param {any[]} rules
 */
function scenery(view, layout, rules) {
  /** @type {Run} */
  const run = view.run
  const { caption, drawing } = picture(view, layout, rules)
  const tab = layout.wide ? null : (run.tab ?? firstTab(view))
  return h(
    'div',
    {
      class: `scenery ${layout.wide ? 'wide' : caption ? '' : 'unwatched'}`,
      'data-tight': layout.tight,
      'data-scene': run.scenes.length,
      'data-tab': tab,
    },
    caption && h('h3', { 'data-key': 'caption' }, caption),
    h('div', { class: 'scroll', id: 'scenes', tabindex: 0, 'aria-label': 'Picture' }, drawing),
    h('div', { class: 'beneath' }, beneath(run)),
    tabs(run, tab),
    aside(view, layout, tab),
  )
}

/**
 * beneath draws what stands below the picture: a question, the newest step, or finally what became of each record.
 * @param {Run} run
 */
function beneath(run) {
  const { question, newest } = run
  if (newest?.result) return fates(newest.result)
  if (!question) return ['do', 'break'].includes(newest?.kind ?? '') && h('p', { class: `doing step-${newest.kind}` }, line(newest))
  return h(
    'div',
    { class: 'question', role: 'group', 'aria-label': question.ask },
    h('b', { role: 'status' }, `What do you think? ${question.ask}`),
    guesses.map(({ name, text }) => button('guess', text, { 'data-arg': name })),
    button('forward', 'Just show it', { class: 'plain' }),
    button('noQuestions', 'Ask no more', { class: 'plain' }),
  )
}
