// Runs a demo. The server runs it up to the next explanation, and waits there until the user continues; the page replays the steps at
// the user's pace. So a demo's measurements never include the user's pauses.
import { ask, stream } from './server.js'
import { exact } from './store.js'

const soonest = 220, longest = 800 // milliseconds for a step without an explanation
const passage = 4500 // approximate total for the steps between two explanations
const perWord = 230, fewest = 2500 // for an explanation
const ledgerTime = 5000 // for the picture of a scene's result, in addition to its verdict
const stoppedText = 'It was stopped, for example to start another demo in another tab.'
export const speeds = [0.25, 0.5, 1, 2, 4, 8]

/**
 * @typedef {object} Demo as the server lists it
 * @property {string} name
 * @property {string} question
 * @property {string} summary
 * @property {string[]} moral
 * @property {string} [correction]
 * @property {{ brokers: number, inside: boolean, users?: string[] }} needs
 * @property {number} scene_count
 * @property {boolean} here
 * @property {boolean} playing
 */

/**
 * @typedef {object} Step demo.Step. The page adds the kind 'end', and sets stopped on a failure that is no fault of the demo.
 * @property {string} kind
 * @property {string} what
 * @property {string} [who]
 * @property {string} [ask]
 * @property {Result} [result]
 * @property {Replica[]} [replicas]
 * @property {Finding} [finding]
 * @property {boolean} [stopped]
 */

/** @typedef {{ of: string, name: string, text: string, took_ns?: number }} Finding demo.Finding */
/** @typedef {{ node: number, leo: number, leader?: boolean, cut_off?: boolean }} Replica demo.Replica */

/**
 * @typedef {{ rows: Row[], effect?: string, verdict: string, outcome: string, good: boolean, lost: number, doubled: number,
 *   dirty?: number }} Result demo.SceneResult
 * @typedef {{ record: string, sent: number, acked: number, stored: number, processed: number, often: number, offsets?: number[],
 *   aborted?: boolean, fate?: string, mark?: string, words?: string }} Row demo.Row
 */

/**
 * @typedef {object} Scene as far as it has been shown
 * @property {string} name
 * @property {string} topic
 * @property {string} code
 * @property {Record<string, any>} about
 * @property {number} began
 * @property {Step[]} steps
 * @property {boolean} [recordsDeleted]
 * @property {Result} [result]
 * @property {number} [end] the number of the demo's steps up to its result
 * @property {{ guess: string, record: string }} [guess]
 */

// options are the user's choices for the next run.
export const options = { asking: true, fast: false, speed: 1 }

// A Run is one run of a demo, as the user sees it.
export class Run {
  /** @type {Step[]} */
  steps = [] // as received from the server, and finally one of the kind 'end', which shows the conclusion
  shown = 0 // number of steps shown
  /** @type {Scene[]} */
  scenes = [] // the scenes in the steps shown, with their names, topics, code, crashes and results
  /** @type {Demo | undefined} */
  blocker // another demo that is playing, so that this one cannot start
  rewinds = 0
  /** @type {string | null} */
  tab = null // what the user has chosen to see beside the logs
  seen = 0 // the number of steps at which the stage was last scrolled
  ended = false // whether the server's stream has ended
  paused = false
  /** @type {Step | null} */
  question = null // the step with a question, until the user has answered
  #guesses = [] // the user's answers, by scene
  #reached = 0 // the highest number of steps shown so far
  #confirmed = 0 // the number of the last explanation after which the server may continue
  #played
  #timer = 0
  #told = null // promise of the last request that lets the server continue
  #due = false // whether the next step is due but has not arrived

  constructor(demo, { fast, asking, speed, lastEvent }, changed) {
    this.demo = /** @type {Demo} */ (demo)
    this.name = this.demo.name
    this.fast = fast
    this.asking = asking
    this.speed = speed
    this.lastEvent = lastEvent
    this.changed = changed
  }

  // play runs the demo, and returns a promise that settles when it has ended.
  play() { return this.#played = this.#play() }

  async #play() {
    this.#due = true
    try {
      await stream('POST', `api/demos/${encodeURIComponent(this.name)}?pace=${this.fast ? 'fast' : 'step'}`, step => {
        if (step.kind !== 'end') this.#receive(step) // a saved session contains its end
      })
      if (this.#isCutShort()) this.#receive({ kind: 'failed', stopped: true, what: stoppedText, time: this.steps.at(-1).time })
    } catch (error) {
      if (this.steps.length > 0) this.#receive({ kind: 'failed', what: error.message, time: this.steps.at(-1).time })
      throw error
    } finally {
      this.ended = true
      if (this.steps.length > 0) this.#receive({ kind: 'end' })
      this.changed()
    }
  }

  // isCutShort reports whether the steps end before the last result without an error, as they do if the demo was stopped.
  #isCutShort() {
    const results = this.steps.filter(step => step.result).length
    return this.steps.length > 0 && results < this.demo.scene_count && !this.steps.some(step => step.kind === 'failed')
  }

  #receive(step) {
    this.steps.push(step)
    if (this.#due) this.#next()
  }

  // done reports whether the demo has ended and all steps have been shown.
  get done() { return this.ended && this.shown === this.steps.length }

  // failure returns the step that ended the demo prematurely, once it is shown.
  get failure() { return this.steps.slice(0, this.shown).findLast(step => step.kind === 'failed') }

  // newest returns the last step shown.
  get newest() { return this.steps[this.shown - 1] }

  // sentBy returns the name of the record that a client had in flight at a time, or '' if the steps do not show exactly one.
  sentBy(client, at) {
    const { began } = this.scenes.at(-1)
    const steps = this.steps.filter(s => s.who === client && s.record && exact(s.time) >= began && exact(s.time) <= exact(at))
    const waiting = [...Map.groupBy(steps, s => s.record)].filter(([, own]) => /^(sends|retries) /.test(own.at(-1).what))
    return waiting.length === 1 ? waiting[0][0] : ''
  }

  // moment returns the time of the last step shown, or null if the page should show the present.
  get moment() { return this.shown < this.steps.length && this.newest ? this.newest.until ?? this.newest.time : null }

  #next() {
    clearTimeout(this.#timer)
    const step = this.steps[this.shown]
    this.#due = !step
    if (!step) return this.changed()
    if (step.ask && this.asking && !this.fast && this.shown === this.#reached) this.question = step
    this.#show(step)
    this.changed()
    if (this.paused || this.question) return
    if (this.fast) this.#next()
    else this.#wait()
  }

  // show adds the next step to those shown, and to its scene.
  #show(step) {
    this.#reached = Math.max(this.#reached, ++this.shown)
    if (step.kind === 'scene') {
      const { what: name, topic = '', about = {}, code = '', record: follows } = step
      this.scenes.push({ name, topic, about, code, follows, began: exact(step.time), steps: [], crashes: [] })
    }
    const scene = this.scenes.at(-1)
    scene?.steps.push(step)
    if (step.kind === 'break' && step.what === 'crashes') scene.crashes.push(step)
    // No event of the brokers reports these deletions.
    if (step.kind === 'break' && step.who === 'group') scene.groupDeleted = step.time
    if (step.kind === 'break' && step.who === 'retention') scene.recordsDeleted = true
    if (step.result) Object.assign(scene, { result: step.result, guess: this.#guesses[this.scenes.length - 1], end: this.shown })
  }

  // rewind pauses the run, and shows only its first count steps.
  rewind(count) {
    if (count < 1) return
    this.pause()
    this.#due = false
    Object.assign(this, { shown: 0, scenes: [], question: null, rewinds: this.rewinds + 1 })
    for (const step of this.steps.slice(0, count)) this.#show(step)
  }

  #wait() { this.#timer = setTimeout(() => this.forward(), this.#timeFor(this.newest) / this.speed) }

  #timeFor(step) {
    if (!step) return 0
    if (step.kind === 'explain') return Math.max(fewest, step.what.split(' ').length * perWord)
    if (step.result) return ledgerTime + step.result.verdict.split(' ').length * perWord
    const ahead = this.steps.slice(this.shown).findIndex(s => s.kind === 'explain' || s.kind === 'count')
    return Math.min(longest, Math.max(soonest, passage / (ahead < 0 ? 1 : ahead + 1)))
  }

  // forward moves on to the next step, skipping an unanswered question.
  forward() {
    this.question = null
    const read = this.newest
    if (read?.kind === 'explain' && read.n > this.#confirmed && !this.fast && !this.ended) {
      this.#confirmed = read.n
      const seen = this.lastEvent()?.at // the brokers went on during the pause
      if (this.moment === null && exact(seen) > exact(read.time)) read.until = seen
      // A failure means that the demo has ended, which its own stream reports.
      this.#told = ask('POST', `api/demos/${encodeURIComponent(this.name)}/next?step=${read.n}`).catch(() => {})
    }
    this.#next()
  }

  answer(guess) {
    if (!this.question) return
    this.#guesses[this.scenes.length - 1] = { guess, record: this.question.record }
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
    const playing = this.#played && !this.ended
    if (playing) await ask('POST', `api/demos/${encodeURIComponent(this.name)}/stop`).catch(() => {}) // it has just ended
    await this.#played?.catch(() => {}) // the caller of play reports the error
  }
}
