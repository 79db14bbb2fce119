// Runs a demo. The server runs it up to the next explanation, and waits there until the user continues; the page replays the steps at
// the user's pace. So a demo's measurements never include the user's pauses.
import { ask, stream } from './server.js'
import { exact } from './store.js'

const soonest = 220, longest = 800 // milliseconds for a step without an explanation
const passage = 4500 // approximate total for the steps between two explanations
const perWord = 230, fewest = 2500 // for an explanation
const ledgerTime = 3000
export const speeds = [0.25, 0.5, 1, 2, 4, 8]

// A Run is one run of a demo, as the user sees it.
export class Run {
  steps = [] // as received from the server
  shown = 0 // number of steps shown
  scenes = [] // the scenes that have started, with their names, topics and results
  picked = null // the scene whose requests are shown, or null for the newest
  ended = false // whether the server's stream has ended
  paused = false
  question = null // the step with a question, until the user has answered
  guess = null // the user's answer in this scene
  #played
  #timer = 0
  #told = null // promise of the last request that lets the server continue
  #due = false // whether the next step is due but has not arrived

  constructor(demo, { fast, asking, speed }, changed) {
    Object.assign(this, { demo, name: demo.name, fast, asking, speed, changed })
  }

  // play runs the demo, and returns a promise that settles when it has ended.
  play() { return this.#played = this.#play() }

  async #play() {
    this.#due = true
    try {
      await stream('POST', `api/demos/${encodeURIComponent(this.name)}?pace=${this.fast ? 'fast' : 'step'}`, step => {
        this.steps.push(step)
        if (this.#due) this.#next()
      })
    } finally {
      this.ended = true
      this.changed()
    }
  }

  // done reports whether the demo has ended and all steps have been shown.
  get done() { return this.ended && this.shown === this.steps.length }

  // newest returns the last step shown.
  get newest() { return this.steps[this.shown - 1] }

  // sentBy returns the name of the last record that a client sent up to a time.
  sentBy(client, at) { return this.steps.findLast(s => s.who === client && s.record && exact(s.time) <= exact(at))?.record ?? '' }

  // moment returns the time of the last step shown, or null if the page should show the present.
  get moment() { return this.shown < this.steps.length && this.newest ? this.newest.time : null }

  #next() {
    clearTimeout(this.#timer)
    const step = this.steps[this.shown]
    this.#due = !step
    if (!step) return this.changed()
    this.shown++
    if (step.kind === 'scene') {
      this.scenes.push({ name: step.what, topic: step.topic ?? '', began: Date.parse(step.time) })
      Object.assign(this, { guess: null, picked: null })
    }
    if (step.result) Object.assign(this.scenes.at(-1), { result: step.result, guess: this.guess })
    if (step.ask && this.asking && !this.fast) this.question = step
    this.changed()
    if (this.fast) return this.#next()
    if (!this.paused && !this.question) this.#wait()
  }

  #wait() { this.#timer = setTimeout(() => this.forward(), this.#timeFor(this.newest) / this.speed) }

  #timeFor(step) {
    if (!step) return 0
    if (step.kind === 'explain') return Math.max(fewest, step.what.split(' ').length * perWord)
    if (step.result) return ledgerTime
    const ahead = this.steps.slice(this.shown).findIndex(s => s.kind === 'explain' || s.kind === 'count')
    return Math.min(longest, Math.max(soonest, passage / (ahead < 0 ? 1 : ahead + 1)))
  }

  // forward moves on to the next step, skipping an unanswered question.
  forward() {
    this.question = null
    const read = this.newest
    if (read?.kind === 'explain' && !this.ended) {
      // A failure means that the demo has ended, which its own stream reports.
      this.#told = ask('POST', `api/demos/${encodeURIComponent(this.name)}/next?step=${read.n}`).catch(() => {})
    }
    this.#next()
  }

  answer(guess) {
    if (!this.question) return
    this.guess = { guess, record: this.question.record }
    this.question = null
    if (this.paused) this.changed()
    else this.forward()
  }

  pause() {
    this.paused = true
    clearTimeout(this.#timer)
  }

  resume() {
    this.paused = false
    if (!this.question && !this.#due) this.forward()
  }

  // change makes the run faster (1) or slower (-1).
  change(by) {
    this.speed = speeds[Math.min(speeds.length - 1, Math.max(0, speeds.indexOf(this.speed) + by))]
  }

  // close stops the demo at any point, so that another one can run.
  async close() {
    this.pause()
    await this.#told // the server would reject it after the stop
    if (!this.ended) await ask('POST', `api/demos/${encodeURIComponent(this.name)}/stop`).catch(() => {}) // it has already ended
    await this.#played?.catch(() => {}) // the caller of play reports the error
  }
}
