// @ts-check
// Copy as test: the faults that have happened, as a test in the language of the user's choice.
import { copy } from '../clipboard.js'
import { h } from '../dom.js'
import { replay } from '../replay.js'
import { ask } from '../server.js'
import { languages } from '../testcode.js'
/** @import { Store } from '../store.js' */

let language = 'Python'

/** @type {{ plan: import('../replay.js').Replay, upTo: typeof after, isCopied?: boolean } | null} the test that is shown */
let shown = null

let after = { hit: 0, event: 0 } // the numbers of the last hit and event before the user started over

/** forget drops the test, whose faults a restart or a reset has ended. */
export function forget() {
  shown = null
  after = { hit: 0, event: 0 }
}

/** @type {Record<string, (arg: string, page: unknown, store: Store) => unknown>} */
export const actions = {
  async copy(_, page, store) {
    /** @type {[{ hits: import('../replay.js').Hit[] }, { rules: { id: string }[] }]} */
    const [{ hits }, { rules }] = await Promise.all([ask('GET', 'api/hits'), ask('GET', 'api/faults')])
    const events = store.events.filter(e => e.n > after.event)
    const recent = hits.filter(hit => hit.n > after.hit)
    const plan = replay(recent, { active: new Set(rules.map(rule => rule.id)), state: store.live, events, now: store.now() })
    shown = { plan, upTo: { hit: Math.max(after.hit, ...hits.map(hit => hit.n)), event: store.last } }
    await actions.copyIn(language, page, store)
  },
  async copyIn(name) {
    language = name
    const test = shown
    if (test.plan.rounds.length > 0) test.isCopied = await copy(languages[name](test.plan))
  },
  forgetTest() {
    after = shown?.upTo ?? after
    shown = null
  },
}

/**
 * copyButton returns the button that copies the test, or false if no fault has happened.
 * @param {Store} store
 * @param {{ hits: number }[]} rules their hits count when the store has dropped the events
 */
export function copyButton(store, rules) {
  const hasHit = store.events.some(e => e.kind === 'fault' && e.n > after.event) || (after.hit === 0 && rules.some(r => r.hits > 0))
  return hasHit && h('button', { type: 'button', class: 'plain', 'data-do': 'copy', 'data-key': 'copy' }, 'Copy as test')
}

/** draw shows the copied test. */
export function draw() {
  if (!shown) return null
  const { plan, isCopied } = shown
  const close = h('button', { type: 'button', 'data-do': 'forgetTest' }, 'Close and start over')
  const title = h('h2', {}, 'Your faults in a test')
  if (plan.rounds.length === 0)
    return [title, h('p', { class: 'what' }, 'A test can repeat none of these faults. ', plan.notes.join(' ')), close]
  const choice = (/** @type {string} */ name) =>
    h('button', { type: 'button', 'data-do': 'copyIn', 'data-arg': name, 'aria-pressed': String(name === language) }, name)
  return [
    title,
    h('p', { class: 'languages', role: 'group', 'aria-label': 'Language' }, Object.keys(languages).map(choice)),
    h(
      'p',
      { class: 'what' },
      isCopied ? 'This is in your clipboard.' : 'The browser did not allow copying. Select the text, and copy it.',
      ' The test repeats the faults, but not the records that you sent: fill in ',
      h('code', {}, 'exercise'),
      ' with your own service.',
    ),
    h('pre', { tabindex: 0, 'aria-label': 'The test' }, languages[language](plan)),
    close,
  ]
}
