// Follows the tests of Vitest.
import { begin, end, endBody, onlyTest, runAll, running, type Runner, type Scope } from './outcomes'

interface Task {
  mode?: string
  concurrent?: boolean
  tasks?: Task[]
  result?: { state: string, startTime: number, pending?: boolean, errors?: { diff?: string }[] }
  context?: { onTestFinished?(hook: () => Promise<void>, timeout: number): void }
}

interface TestRunner {
  /** Vitest calls it between a test's body and its afterEach hooks, and fails the test if it fails. */
  onTaskFinished?: (this: TestRunner, task: Task) => unknown
  onAfterRunSuite?: (this: TestRunner, suite: Task) => unknown
}

/** The globals of a worker. In the pools vmThreads and vmForks, a CommonJS package cannot import Vitest by its name. */
const worker = globalThis as {
  __vitest_index__?: { TestRunner?: { prototype: TestRunner } }
  __vitest_worker__?: { current?: Task & { file?: Task } }
}

/** Milliseconds that Vitest must allow for the hooks of a test. */
const hookTimeout = 60_000
const suites = new WeakMap<Task, Scope>()
const oldVitest = 'a fault ends with the body of its test, which this Vitest does not show: use Vitest 4.1 or later'
const concurrentTest = 'a fault ends with its test, but Vitest does not show which of its concurrent tests has added it: ' +
  'remove .concurrent, or give this test and its suites the option { concurrent: false }'

/** Returns Vitest, if it runs this process. */
export function findVitest(): Runner | undefined {
  if (process.env.VITEST === undefined) return undefined
  const prototype = worker.__vitest_index__?.TestRunner?.prototype
  if (prototype !== undefined) followEnds(prototype)
  return {
    follow() { followTask(currentFile() ?? {}) },
    current() {
      if (isConcurrent()) throw new Error(concurrentTest)
      const test = onlyTest()
      if (prototype === undefined) throw new Error(oldVitest)
      return test
    },
    suite() {
      if (running.size > 0 || isConcurrent()) return undefined
      return suites.getOrInsert(worker.__vitest_worker__?.current ?? {}, { cleanups: [] })
    }
  }
}

function followEnds(prototype: TestRunner): void {
  const { onTaskFinished, onAfterRunSuite } = prototype
  prototype.onAfterRunSuite = async function (suite) {
    await runAll(suites.get(suite)?.cleanups ?? [])
    await onAfterRunSuite?.call(this, suite)
  }
  prototype.onTaskFinished = async function (task) {
    try {
      await onTaskFinished?.call(this, task)
    } finally {
      await endBody(task)
    }
  }
}

function currentFile(): Task | undefined {
  return worker.__vitest_worker__?.current?.file
}

/** Reports whether Vitest may run several tests now. The result does not depend on which of them have already ended. */
function isConcurrent(suite = currentFile()): boolean {
  const tasks = suite?.tasks ?? []
  return tasks.some((task, i) => {
    if (task.result?.state !== 'run') return false
    // Vitest runs adjacent concurrent tasks together.
    const neighbors = [tasks.slice(0, i).findLast(takesPart), tasks.slice(i + 1).find(takesPart)]
    return task.concurrent === true && neighbors.some(other => other?.concurrent) || isConcurrent(task)
  })
}

/** Reports whether a task runs, or separates two groups of concurrent tasks. */
function takesPart({ mode, concurrent }: Task): boolean {
  return !concurrent || mode !== 'skip' && mode !== 'todo'
}

/** Looks for running tests below a task. A CommonJS package cannot import Vitest in time to add a beforeEach. */
function followTask(task: Task): void {
  const { tasks = [], result, context } = task
  if (result?.state !== 'run' || running.has(task)) return
  tasks.forEach(followTask)
  if (context?.onTestFinished === undefined) return
  try {
    context.onTestFinished(() => end(task), hookTimeout)
  } catch {
    return // The test has skipped itself and is running its last hooks, which cannot add another.
  }
  begin(task, {
    start: result.startTime,
    failed: () => task.result?.state === 'fail',
    skipped: () => task.result?.pending === true,
    show(text) {
      const error = task.result?.errors?.at(-1)
      if (error !== undefined) error.diff = `${error.diff ?? ''}\n\n${text}`.trimStart() // printed once, below the message
    }
  })
}
