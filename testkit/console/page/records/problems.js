// The worst finding of `oncelog why`, above the records. The analysis reads logs, so it is repeated only when the user asks,
// or when a restart or a deletion may have ended what it describes.
import { h } from '../dom.js'
import { ask, plainly } from '../server.js'
import { clock, inLocalTime } from '../times.js'
import { href } from './address.js'
import { counted, draw } from './glance.js'
import { onEnded, onOverview } from './nav.js'

/**
 * showProblems checks the brokers once, and draws the result into element. It draws nothing if the console has no events.
 * @param {HTMLElement} element
 * @returns {() => void} a function that stops it
 */
export function showProblems(element) {
  const unchecked = { tone: 'quiet', title: 'Checking for lost and duplicated records…' }
  let result = null, asked = 0
  async function check(shown) {
    const mine = ++asked, at = Date.now()
    draw(element, banner(result = shown, true))
    const found = await ask('GET', 'api/problems').then(list => describe(list, at)).catch(failed)
    if (mine === asked) draw(element, banner(result = { ...found, at }, false))
  }
  element.addEventListener('click', click => click.target.closest('button:not([aria-disabled])') && check(result))
  const stopFirst = onOverview(overview => overview?.problems && !result && check(unchecked)) // the list of topics shows an error
  const stopEnded = onEnded(() => result && check(unchecked))
  return () => [stopFirst, stopEnded].forEach(stop => stop())
}

const banner = ({ tone, title, body, at }, checking) => h('div', { 'data-tone': tone },
  h('div', { class: 'lead' },
    h('p', { role: 'status' }, title),
    at && h('span', { class: 'soft' }, `as of ${clock(at).slice(0, 8)}`,
      h('button', { type: 'button', class: 'plain', 'aria-disabled': checking }, checking ? 'Checking…' : 'Check again'))),
  body)

const failed = error => ({ tone: 'unknown', title: `The check for problems failed: ${error.message}` })

const local = text => plainly(inLocalTime({ text }).text)

// describe returns the tone, title and body of the banner for a response of /api/problems that was requested at the time at.
function describe(list, at) {
  const [worst] = list.problems
  const facts = [
    ['Cause', worst?.reason], ['Records', worst?.newest.records], ['What to do', worst?.advice],
    ['Waiting', !worst && list.present[0]], ['Not checked', list.unknown[0]],
  ].filter(([, text]) => text)
  const body = [facts.length > 0 && h('dl', {}, facts.map(([name, text]) => [h('dt', {}, name), h('dd', {}, local(text))])), details(list)]
  return { ...headline(list, at), body }
}

function headline({ problems: [worst], unknown, since }, at) {
  if (worst) return { tone: worst.often_harmless && unknown.length === 0 ? 'quiet' : 'problem', title: titleOf(worst) }
  if (unknown.length > 0) return { tone: 'unknown', title: 'Not everything could be checked for problems.' }
  if (!since) return { tone: 'quiet', title: 'No writes were checked, because the brokers had no events of writes.' }
  const isToday = new Date(since).toDateString() === new Date().toDateString()
  const time = isToday ? clock(since).slice(0, 8) : new Date(since).toLocaleString()
  const period = `between ${time} and ${clock(at).slice(0, 8)}`
  const title = `Found no record that the broker has lost, or that was stored twice after a failed or delayed request, ${period}.`
  return { tone: 'quiet', title }
}

// titleOf links a duplicate to its record. The offset of a lost record may belong to another record by now.
function titleOf({ title, count, newest: { problem, batch } }) {
  const record = problem === 'duplicated' && { topic: batch.topic, partition: batch.partition ?? 0, offset: batch.offset ?? 0 }
  return [record ? h('a', { href: href(record) }, title) : local(title), count > 1 && ` (and ${count - 1} more like this)`]
}

function details({ problems, unknown, text }) {
  if (!text && unknown.length < 2) return null
  return h('details', { 'data-key': 'details' },
    h('summary', {}, problems.length > 1 ? `Details, and ${counted(problems.length - 1, 'more finding')}` : 'Details'),
    h('p', { class: 'soft' }, 'This is the output of ', h('code', {}, 'oncelog why'), '. Its times are in UTC.'),
    h('pre', { tabindex: 0 }, [...unknown, text].join('\n')))
}
