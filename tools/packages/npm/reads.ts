// The topics that tests have read from one broker.
import { ask, cleanUpTimeout } from './api'
import { atEndOfTest } from './runners'

/** Shows a note for each topic that has got records since a test read it or waited for it. */
export class Reads {
  private readonly topics = new Set<string>()

  constructor(private readonly console: string) {}

  /** Checks a topic when the current test ends. '' stands for a wait until idle. */
  add(topic: string): void {
    if (this.topics.has(topic)) return
    this.topics.add(topic)
    atEndOfTest(() => this.end([topic])).catch(() => { /* No test is running, so the topic is checked when the broker stops. */ })
  }

  /** Checks those of the topics that are not checked yet, by default all. It never fails. */
  async end(topics = [...this.topics]): Promise<void> {
    for (const topic of topics.filter(name => this.topics.delete(name))) {
      const timeout = cleanUpTimeout(this.console)
      await ask(this.console, 'GET', '/api/wait/unread', { topic, timeout: '2s' }, undefined, timeout).catch((error: unknown) => {
        const subject = topic === '' ? 'for late records' : `whether ${topic} has grown since it was read`
        process.emitWarning(`could not check ${subject}: ${String(error)}`, 'OncelogWarning')
      })
    }
  }
}
