// The fault rules that this process has added to one broker.
import { ask, cleanUpTimeout } from './api'
import { atEndOfTest } from './runners'

/** The active rules of the broker whose page is at an address. */
export class Faults {
  private readonly active = new Set<string>()

  constructor(private readonly console: string) {}

  /** Adds a rule until the current test ends. */
  async add(rule: string): Promise<void> {
    const added: Promise<string> = atEndOfTest(async () => {
      const [result] = await Promise.allSettled([added]) // the test may not have waited for it
      if (result.status === 'fulfilled') await this.end([result.value])
    }).then(async () => {
      const { id } = JSON.parse(await ask(this.console, 'POST', '/api/faults', {}, JSON.stringify({ rule }))) as { id: string }
      this.active.add(id)
      return id
    })
    await added
  }

  /** Ends those of the rules that are still active, by default all. It fails if the fault of one has not happened. */
  async end(rules = [...this.active]): Promise<void> {
    const ending = rules.filter(id => this.active.delete(id))
      .map(id => ask(this.console, 'POST', `/api/faults/${id}/end`, {}, undefined, cleanUpTimeout(this.console)))
    const problems = (await Promise.allSettled(ending)).filter(result => result.status === 'rejected')
    if (problems.length > 0) throw new Error(problems.map(({ reason }) => (reason as Error).message).join('\n'))
  }
}
