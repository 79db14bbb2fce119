// @ts-check
// What the page shows of a demo before it runs: its question, and the options of a run.
import { h } from '../dom.js'
import { options } from '../run.js'

/**
 * @param {'asking' | 'fast'} name
 * @param {string} text
 */
export const option = (name, text) =>
  h('button', { type: 'button', role: 'switch', 'aria-checked': String(options[name]), 'data-do': 'option', 'data-arg': name }, text)

export const runOptions = () => h('p', { class: 'options' }, option('asking', 'Ask me questions'), option('fast', 'Fast, without pauses'))

/**
 * poster offers a demo.
 * @param {import('../run.js').Demo} demo
 * @param {boolean} alone whether it has the window to itself
 */
export const poster = (demo, alone) =>
  h(
    'div',
    { class: 'poster', 'data-offered': demo.name },
    h('p', { class: 'soft' }, `Demo ${demo.name}`),
    h('h2', {}, demo.question),
    h(
      'p',
      { class: 'options' },
      h('button', { type: 'button', class: 'main', 'data-do': 'demo', 'data-arg': demo.name }, 'Start the demo'),
      alone && h('a', { class: 'button', href: '#view=start' }, 'All demos'),
    ),
    runOptions(),
  )
