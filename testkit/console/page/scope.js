// Decides which events belong to the topics that are shown.
import { exact } from './store.js'

// A Scope filters events. An event that names a topic is matched by that topic. A request about a transaction, a group or a producer id
// names none: it matches if its client, transaction or group is also involved with a visible topic.
export class Scope {
  #view
  #related = new Set()

  constructor(view) {
    this.#view = view
    if (!view.topic && !view.run) return
    for (const e of view.events) if (e.topic && this.#inSight(e.topic)) for (const key of keysOf(e)) this.#related.add(key)
  }

  hasEvent(e) { return e.topic ? this.#inSight(e.topic) : this.#concerns(e) }

  // has reports whether the events of one request are in scope.
  has(events) {
    let named = false
    for (const { topic } of events) {
      if (!topic) continue
      if (this.#inSight(topic)) return true
      named = true
    }
    return !named && events.some(e => this.#concerns(e))
  }

  #inSight(topic) {
    const view = this.#view
    if (view.run || view.topic) return view.sees({ name: topic })
    return !view.isOld(topic)
  }

  #concerns(e) {
    const { run, topic } = this.#view
    if (!run && !topic) return !this.#view.isOld(e.txid) && !this.#view.isOld(e.group)
    const names = [e.txid, e.group].filter(Boolean)
    if (run && (exact(e.at) < run.scenes[0]?.began || e.client === 'demo')) return false
    if (run && names.length) return names.some(name => run.scenes.some(scene => name === scene.topic || name.startsWith(`${scene.topic}-`)))
    const keys = keysOf(e)
    return keys.length === 0 ? !run : keys.some(key => this.#related.has(key)) // broker events concern every topic
  }
}

// keysOf returns the key that relates an event to others: its transactional id, or else its group, or else its client.
function keysOf(e) {
  if (e.txid) return [`txid ${e.txid}`]
  if (e.group) return [`group ${e.group}`]
  return e.client ? [`client ${e.client}`] : []
}
