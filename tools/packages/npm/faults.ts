// The fault rules that this process has added to one broker.
import { ask, askToEnd, withRealTicks } from './api'
import { settle } from './outcomes'
import { atEndOfBody } from './runners'

/** The active rules of the broker whose page is at an address. */
export class Faults {
  private readonly active = new Set<string>()
  /** These rules are over, but the note about an outage that no client has met waits for the end of their test. */
  private readonly endedEarly = new Set<string>()

  constructor(private readonly console: string) {}

  /** Adds a rule until the body of the current test ends. */
  async add(rule: string): Promise<void> {
    atEndOfBody(async () => {
      const [result] = await Promise.allSettled([added]) // the test may not have waited for it
      if (result.status === 'fulfilled') await withRealTicks(() => this.end([result.value]))
    })
    const added = this.askToAdd(rule)
    await added
  }

  /** Ends those of the rules that are still active, by default all. It fails if the fault of one has not happened. */
  async end(rules = [...this.active, ...this.endedEarly]): Promise<void> {
    await settle(rules.map(async id => {
      if (this.active.delete(id) || this.endedEarly.delete(id)) await this.askToEnd(id, {})
    }))
  }

  /** Ends all rules although their test goes on. It fails if the fault of one has not happened. */
  async endEarly(): Promise<void> {
    await settle([...this.active].map(async id => {
      this.active.delete(id)
      await this.askToEnd(id, { early: 'true' })
      this.endedEarly.add(id)
    }))
  }

  private async askToAdd(rule: string): Promise<string> {
    const { id } = JSON.parse(await ask(this.console, 'POST', '/api/faults', { test: 'true' }, JSON.stringify({ rule }))) as { id: string }
    this.active.add(id)
    return id
  }

  private async askToEnd(id: string, query: Record<string, string>): Promise<void> {
    await askToEnd(this.console, 'POST', `/api/faults/${id}/end`, query)
  }
}
