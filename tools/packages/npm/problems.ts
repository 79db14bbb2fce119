// Adds the problems that one broker has found to the failed tests that have used it.
import { ask } from './api'
import type { Test } from './outcomes'
import { runningTests } from './runners'

/** Milliseconds that the broker may take to list its problems. */
const timeout = 5000
const heading = '--------------------------- oncelog ---------------------------'

/** Explains failed tests with the problems of the broker whose page is at an address. */
export class Problems {
  private readonly tests = new Set<Test>()
  private readonly explained = new WeakSet<Test>()
  /** The tests that were running when the broker started. */
  private readonly owners = runningTests()
  private stopped = false

  constructor(private readonly console: string) {}

  /** Records that the current test uses the broker. */
  watch(): void {
    if (this.console === '' || this.stopped) return
    const running = runningTests()
    if (running.length > 1 && this.owners.length > 0) return // the broker belongs to one of them, but the caller is unknown
    for (const test of running.filter(test => !this.tests.has(test))) {
      this.tests.add(test)
      test.hooks.push(async () => {
        await this.explain(test)
        this.tests.delete(test)
      })
    }
  }

  /** Explains the tests that have failed by now. Call it before a reset or a clear, which destroys the evidence. */
  async explainFailed(): Promise<void> {
    await Promise.all([...this.tests].map(test => this.explain(test)))
  }

  /** Explains the tests that have failed by now, because the broker is about to stop. */
  async end(): Promise<void> {
    await this.explainFailed()
    this.stopped = true
  }

  /** Returns the problems as text, or one line that says why they are not available. */
  async list(since?: number, overlapped = false): Promise<string> {
    if (this.stopped) return 'the broker has stopped: to see its problems, stop it in a hook after the test'
    const query = { format: 'text', since: since && Math.floor(since), overlapped: overlapped ? 'true' : undefined }
    try {
      return (await ask(this.console, 'GET', '/api/problems', query, undefined, timeout)).trimEnd()
    } catch (error) {
      const { message, code = '' } = error as NodeJS.ErrnoException // a refused connection can have only a code
      return `could not get the broker's list of problems: ${(message || code).replace(/\s+/g, ' ')}`
    }
  }

  private async explain(test: Test): Promise<void> {
    if (!test.failed() || this.explained.has(test)) return
    this.explained.add(test)
    const text = await (this.owners.includes(test) ? this.list() : this.list(test.start, test.overlapped))
    test.show(`${heading}\n${text}`)
  }
}
