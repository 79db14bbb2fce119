// Fetches and caches the server's explanations of clickable items: what each is, and why.
import { ask } from './server.js'
import { inLocalTime } from './times.js'

const answers = new Map() // by item
const maxAnswers = 200

// forgetAnswers empties the cache. Offsets and event numbers are used again after a deletion or a restart.
export const forgetAnswers = () => answers.clear()

// why returns the server's answer to a question about an item, or null until there is one. It sends a new request when the question or
// known changes, and returns the previous answer until the new one arrives.
export function why(store, thing, question, known = '') {
  let one = answers.get(thing)
  if (!one) {
    if (answers.size >= maxAnswers) answers.delete(answers.keys().next().value)
    answers.set(thing, one = { asked: null, said: null })
  }
  const asked = `${question} ${known}`
  if (one.asked !== asked) {
    one.asked = asked
    ask('GET', `api/why?about=${encodeURIComponent(question)}`).then(([said]) => {
      if (one.asked === asked && said.text) one.said = inLocalTime(said, Date.parse(store.live.saved) || Date.now())
      store.changed()
    }, () => {}) // the page's own text stays
  }
  return one.said
}
