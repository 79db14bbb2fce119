// The running tests, and what happens at their ends. The files of the test runners report these moments.
import { performance } from 'node:perf_hooks'

export type Hook = () => Promise<void>

/** A test or a suite. */
export interface Scope {
  /** These run last when it ends. They must not fail. */
  readonly cleanups: Hook[]
  bodyEnded?: boolean
}

/** A test that has begun. */
export interface Test extends Scope {
  /** When its setup began, in milliseconds since 1970. */
  readonly start: number
  /** Whether another test has run at the same time. */
  overlapped: boolean
  /** These run when the test's body ends, before its teardown. The test fails if one of them does. */
  readonly checks: Hook[]
  bodyEnded: boolean
  /** These run when the test ends, or before the checks if it has failed. They must not fail. */
  readonly hooks: Hook[]
  /** In Node's test runner, its name after those of its suites and parent tests. */
  readonly path?: string
  /** In Node's test runner, adds a hook that runs after those that the test has added so far. */
  readonly after?: (hook: Hook) => void
  failed(): boolean
  skipped(): boolean
  /** Shows a text with the test's failure. */
  show(text: string): void
}

/** A test runner that runs this process. */
export interface Runner {
  /** Begins the tests that have started unnoticed. */
  follow?(): void
  /** Returns the caller's test. If the runner does not show its end, it throws an error that says what to change. */
  current(): Test
  /** Returns the caller's suite, or undefined if the caller can be a test or one of its hooks. */
  suite(): Scope | undefined
}

export const outsideOfTest = 'a fault ends with the body of its test, so add it in beforeEach, or in a test that does not run concurrently'

/** The running tests, by the runner's object for each. */
export const running = new Map<object, Test>()
/** The real time since the process began, also if a test fakes timers. */
const elapsed = performance.now.bind(performance)

/** Returns the running tests, without those that wait for a subtest. */
export function innermost(): Test[] {
  const tests = [...running.values()]
  return tests.filter(({ path }) => path === undefined || !tests.some(other => other.path?.startsWith(`${path} > `)))
}

/** Returns the running test. It throws an error with a message unless there is exactly one. */
export function onlyTest(message = outsideOfTest): Test {
  if (running.size !== 1) throw new Error(message)
  return innermost()[0]
}

/** Adds a test to the running ones. */
export function begin(key: object, details: Pick<Test, 'failed' | 'skipped' | 'show'> & Partial<Test>): Test {
  const start = performance.timeOrigin + elapsed()
  const test = { start, overlapped: false, checks: [], bodyEnded: false, hooks: [], cleanups: [], ...details }
  running.set(key, test)
  const tests = innermost()
  if (tests.length > 1) for (const one of tests) one.overlapped = true
  return test
}

/** Runs the checks of a test. It fails if one of them does, unless the test has skipped itself. */
export async function endBody(key: object): Promise<void> {
  const test = running.get(key)
  if (test === undefined || test.bodyEnded) return
  test.bodyEnded = true
  if (test.failed() && test.checks.length > 0) await runAll(test.hooks) // the end of a rule changes what the broker can explain
  await runAll(test.checks).catch((error: unknown) => { if (!test.skipped()) throw error })
}

/** Ends a test. If its body has not run, it is like endBody first. */
export async function end(key: object): Promise<void> {
  try {
    await endBody(key)
  } finally {
    const { hooks = [], cleanups = [] } = running.get(key) ?? {}
    running.delete(key)
    await runAll(hooks)
    await runAll(cleanups)
  }
}

/** The running suites of Jest or Mocha, with the innermost last. It lacks those that began before this package was loaded. */
export const suites: Scope[] = []

/** Returns the innermost of the suites, unless a test runs. */
export function innermostSuite(): Scope | undefined {
  if (running.size > 0) return undefined
  if (suites.length === 0) suites.push({ cleanups: [] })
  return suites.at(-1)
}

/** Runs hooks side by side, and removes them from their list. */
export async function runAll(hooks: Hook[]): Promise<void> {
  await settle(hooks.splice(0).map(hook => hook()))
}

/** Waits for all promises, and fails with the messages of those that have failed. */
export async function settle(promises: Promise<void>[]): Promise<void> {
  const problems = (await Promise.allSettled(promises)).filter(result => result.status === 'rejected')
  if (problems.length > 0) throw new Error(problems.map(({ reason }) => (reason as Error).message).join('\n'))
}
