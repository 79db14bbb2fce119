// @ts-check
// Tells the user, in each view, that a restart of oncelog has deleted the topics.
import { h, make } from './dom.js'

/** @type {{ run: string, ids: (string | undefined)[] } | null} the run that was seen last, and the ids of its topics */
let known = null

/**
 * noteRun shows the notice if a state or an overview is of another run than the last one, and has none of that run's topics.
 * @param {{ run: string, stale?: boolean, topics: { id?: string, internal: boolean }[] }} cluster
 */
export function noteRun({ run, stale, topics }) {
  if (stale) return
  const ids = topics.filter(t => t.id && !t.internal).map(t => t.id)
  if (known && known.run !== run && known.ids.length > 0 && !known.ids.some(id => ids.includes(id))) announce()
  known = { run, ids }
}

function announce() {
  const line = /** @type {HTMLElement} */ (document.getElementById('restarted'))
  const close = make(h('button', { type: 'button', class: 'plain' }, 'Close'))
  const text = ['oncelog was restarted, and its earlier topics are gone. It keeps its data only with ', h('code', {}, '--log-dirs'), '.']
  close.addEventListener('click', () => line.replaceChildren())
  line.replaceChildren(make(h('span', {}, text)), close)
}
