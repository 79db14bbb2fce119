// Finds the running tests and their failures in Node's test runner, Vitest, Jest and Mocha.
import { performance } from 'node:perf_hooks'
import type { TestContext } from 'node:test'

/** Whether Vitest runs this process. */
export const inVitest = process.env.VITEST !== undefined
type AddHook = (hook: () => unknown, timeout?: number) => void
const { beforeEach, afterEach } = globalThis as { beforeEach?: AddHook, afterEach?: AddHook }
// Jest and Mocha take hooks only while they collect the tests, which is when a test file imports this package.
const takesHooks = !inVitest && jestState()?.hasStarted !== true
/** The functions that add hooks to Jest or Mocha. They may be called only while this package is imported. */
export const globalHooks = takesHooks && beforeEach && afterEach ? { beforeEach, afterEach } : undefined

/** A test that has begun. */
export interface Test {
  /** When its setup began, in milliseconds since 1970. */
  readonly start: number
  /** Whether another test has run at the same time. */
  overlapped: boolean
  /** These run when the test ends, and must not fail. */
  readonly hooks: (() => Promise<void>)[]
  /** In Node's test runner, its name after those of its suites and parent tests. */
  readonly path?: string
  failed(): boolean
  /** Shows a text with the test's failure. */
  show(text: string): void
}

/** Milliseconds that a runner must allow for the hooks of a test. */
const hookTimeout = 10_000
/** The running tests, by the runner's object for each. */
const running = new Map<object, Test>()
/** The real time since the process began, also if a test fakes timers. */
const elapsed = performance.now.bind(performance)

/** Returns the tests that run now, without those that wait for a subtest. */
export function runningTests(): Test[] {
  const file = vitestFile()
  if (file !== undefined) followVitest(file)
  return innermost()
}

function innermost(): Test[] {
  const tests = [...running.values()]
  return tests.filter(({ path }) => path === undefined || !tests.some(other => other.path?.startsWith(`${path} > `)))
}

function begin(key: object, test: Pick<Test, 'failed' | 'show'> & Partial<Test>): void {
  running.set(key, { start: performance.timeOrigin + elapsed(), overlapped: false, hooks: [], ...test })
  const tests = innermost()
  if (tests.length > 1) for (const one of tests) one.overlapped = true
}

async function end(key: object): Promise<void> {
  const hooks = running.get(key)?.hooks ?? []
  running.delete(key)
  await Promise.all(hooks.map(hook => hook()))
}

interface VitestTask {
  mode?: string
  concurrent?: boolean
  tasks?: VitestTask[]
  result?: { state: string, startTime: number, errors?: { diff?: string }[] }
  context?: { onTestFinished?(hook: () => Promise<void>, timeout: number): void }
}

function vitestFile(): VitestTask | undefined {
  return (globalThis as { __vitest_worker__?: { current?: { file?: VitestTask } } }).__vitest_worker__?.current?.file
}

/** Reports whether Vitest may run several tests now. The result does not depend on which of them have already ended. */
export function isVitestConcurrent(suite = vitestFile()): boolean {
  const tasks = suite?.tasks ?? []
  return tasks.some((task, i) => {
    if (task.result?.state !== 'run') return false
    // Vitest runs adjacent concurrent tasks together.
    const neighbors = [tasks.slice(0, i).findLast(takesPart), tasks.slice(i + 1).find(takesPart)]
    return task.concurrent === true && neighbors.some(other => other?.concurrent) || isVitestConcurrent(task)
  })
}

/** Reports whether a task runs, or separates two groups of concurrent tasks. */
function takesPart({ mode, concurrent }: VitestTask): boolean {
  return !concurrent || mode !== 'skip' && mode !== 'todo'
}

/** Looks for running tests below a task. A CommonJS package cannot import Vitest in time to add a beforeEach. */
function followVitest(task: VitestTask): void {
  const { tasks = [], result, context } = task
  if (result?.state !== 'run' || running.has(task)) return
  tasks.forEach(followVitest)
  if (context?.onTestFinished === undefined) return
  try {
    context.onTestFinished(() => end(task), hookTimeout)
  } catch {
    return // The test has skipped itself and is running its last hooks, which cannot add another.
  }
  begin(task, {
    start: result.startTime,
    failed: () => task.result?.state === 'fail',
    show(text) {
      const error = task.result?.errors?.at(-1)
      if (error !== undefined) error.diff = `${error.diff ?? ''}\n\n${text}`.trimStart() // printed once, below the message
    }
  })
}

interface JestState {
  hasStarted?: boolean
  currentlyRunningTest?: { errors: unknown[], concurrent?: boolean } | null
}

/** Returns the state of Jest's runner, or undefined in another runner. */
function jestState(): JestState | undefined {
  const state = Object.getOwnPropertySymbols(globalThis).find(symbol => symbol.description === 'JEST_STATE_SYMBOL')
  return state && Reflect.get(globalThis, state) as JestState
}

function followJest({ beforeEach, afterEach }: NonNullable<typeof globalHooks>): void {
  const key = {}
  beforeEach(() => {
    const test = jestState()?.currentlyRunningTest
    if (!test || test.concurrent) return // Jest tracks only one of its concurrent tests
    begin(key, { failed: () => test.errors.length > 0, show: text => test.errors.push({ message: text, stack: text }) })
  })
  afterEach(() => end(key), hookTimeout)
}

interface MochaContext {
  currentTest?: { state?: string, err?: Error }
  timeout?(milliseconds: number): void
}

function followMocha({ beforeEach, afterEach }: NonNullable<typeof globalHooks>): void {
  const key = {}
  beforeEach(function (this: MochaContext | undefined) {
    const test = this?.currentTest
    if (test === undefined) return // another runner with the same hooks
    begin(key, {
      failed: () => test.state === 'failed',
      show: text => test.err && Reflect.set(test.err, 'stack', `${test.err.stack ?? test.err.message}\n\n${text}`)
    })
  })
  afterEach(function (this: MochaContext | undefined) {
    this?.timeout?.(hookTimeout)
    return end(key)
  })
}

function followNode(): void {
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- other runners must not load it
  const { beforeEach, afterEach } = require('node:test') as typeof import('node:test')
  beforeEach(context => {
    const test = context as TestContext & { error?: unknown }
    begin(test, {
      path: test.fullName,
      failed: () => Boolean(test.error),
      show(text) { for (const line of text.split('\n')) test.diagnostic(line) }
    })
    test.after(() => end(test)) // afterEach is earlier, but does not run for a test that skips itself
  })
  afterEach(end)
}

/** Reports whether this is a file of `node --test`. A program that a test starts inherits the variable, and a hook would make it a test. */
function inNodeTest(): boolean {
  const { moduleLoadList = [] } = process as { moduleLoadList?: string[] }
  return process.env.NODE_TEST_CONTEXT !== undefined && moduleLoadList.includes('NativeModule test')
}

if (globalHooks !== undefined && jestState() !== undefined) followJest(globalHooks)
else if (globalHooks !== undefined) followMocha(globalHooks)
else if (inNodeTest()) followNode()
