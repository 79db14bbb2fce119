// Saves the session as one HTML file that replays it without a server. The file contains the page's data and this page, with feed.js
// and network.js replaced by the files in saved/.
import { h, make } from '../dom.js'
import { ask } from '../server.js'
import { View } from '../view.js'
import { notable } from '../words.js'

const maxSize = 4e6 // characters of events and snapshots
const maxQuestions = 600, atOnce = 100

// The template is loaded with the page, because the server may be gone later. A saved page has none.
let file = import.meta.url.startsWith('data:') ? null : load()
file?.catch(() => {}) // save retries, and reports the error

async function load() {
  const answer = await fetch(new URL('../saved.html', import.meta.url))
  if (!answer.ok) throw new Error(`saved.html: ${answer.status}`)
  return answer.text()
}

let saving = false

export const actions = {
  async save(_, page, store) {
    saving = true
    store.changed()
    try {
      const now = new Date(), text = written(await (file = file.catch(load)), await sessionOf(page, store, now))
      const link = make(h('a', { download: `oncelog-${stamp(now).replace(/\D+/g, '-')}.html`, href: URL.createObjectURL(new Blob([text], { type: 'text/html' })) }))
      link.click()
      setTimeout(() => URL.revokeObjectURL(link.href), 60000)
    } finally {
      saving = false
    }
  },
}

// canSave reports whether the page has events to save.
export const canSave = ({ live, loaded }) => loaded && live.live && !live.saved

export function draw(view) {
  if (!canSave(view.store)) return null
  return h('button', { type: 'button', 'data-do': 'save', 'aria-disabled': saving, title: 'Download this session as one HTML file, with its events. It needs no server.' }, saving ? 'Saving…' : 'Save')
}

const stamp = date => `${date.getFullYear()}-${two(date.getMonth() + 1)}-${two(date.getDate())} ${two(date.getHours())}:${two(date.getMinutes())}`
const two = n => String(n).padStart(2, '0')

// sessionOf returns all data that the saved page needs.
async function sessionOf(page, store, now) {
  const run = page.played
  const { kept, cut } = store.save(maxSize)
  const live = { ...kept.live, saved: now.toISOString(), read_only: true, faults: false, commands: false, records: false }
  return { saved: stamp(now), cut, store: { ...kept, live }, why: await answersOn(newest(store)), demo: run?.steps.length ? { about: run.demo, steps: stepsOf(run) } : null }
}

// stepsOf returns the steps of a demo for the file. Those of a demo that is still playing end with a step that says so.
function stepsOf({ steps, ended, demo }) {
  if (ended || steps.filter(step => step.result).length === demo.scene_count) return steps
  return [...steps, { kind: 'failed', stopped: true, what: 'The session was saved while the demo was playing.', time: steps.at(-1).time }]
}

// newest returns a view of the present, even while the user looks at the past.
function newest(store) {
  const { at } = store
  store.seek(null)
  const view = new View(store, '', null)
  store.seek(at)
  return view
}

// answersOn fetches the server's explanations of the newest clickable records, events and requests, keyed by question.
async function answersOn(view) {
  const records = view.state.topics.filter(t => !t.internal).flatMap(t => t.partitions.flatMap(p => p.batches.map(b => `${t.name}:${p.partition}@${b.base}`)))
  const events = view.events.filter(notable).map(e => `event:${e.n}`)
  const requests = view.exchanges().map(x => `request:${x.events.map(e => e.n)}`)
  const questions = [records, events, requests].flatMap(some => some.slice(-maxQuestions / 3))
  const answers = {}
  for (let i = 0; i < questions.length; i += atOnce) {
    const some = questions.slice(i, i + atOnce)
    // The page falls back to its own text.
    const said = await ask('GET', `api/why?${new URLSearchParams(some.map(about => ['about', about]))}`).catch(() => [])
    said.forEach((answer, n) => { answers[some[n]] = answer })
  }
  return answers
}

// written inserts a session into the template, as Save does in saved.go. The text is escaped so that it cannot end its element.
function written(empty, session) {
  const text = JSON.stringify(session).replace(/[<\u2028\u2029]/g, c => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`)
  return empty.replace('{session}', () => text)
}
