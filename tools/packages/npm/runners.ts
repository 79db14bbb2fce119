// Finds the end of the current test in Node's test runner, Vitest, Jest and Mocha.
import { AsyncResource } from 'node:async_hooks'
import type { SuiteContext, TestContext } from 'node:test'
import { globalHooks, inVitest, isVitestConcurrent } from './outcomes' // its hooks come first, because Mocha skips those after one that fails

type Hook = () => Promise<void>

/** These hooks run after the next test of Jest or Mocha, and at the latest when the process ends. */
const waiting: Hook[] = []

async function runWaiting(): Promise<void> {
  const results = await Promise.allSettled(waiting.splice(0).map(hook => hook()))
  const failure = results.find(result => result.status === 'rejected')
  if (failure !== undefined) throw failure.reason
}

// An unhandled rejection ends the process with an error.
process.on('beforeExit', () => { if (waiting.length > 0) void runWaiting() })

/** Whether a test of Jest or Mocha is running. It is undefined if this package has no hooks there. */
let inTest: boolean | undefined
if (globalHooks !== undefined) {
  inTest = false
  globalHooks.beforeEach(() => { inTest = true })
  globalHooks.afterEach(() => {
    inTest = false
    return runWaiting()
  })
}

let vitest: { onTestFinished(hook: Hook): void } | Error = new Error('Vitest is not loaded yet')

/** Loads Vitest, if it runs the tests. atEndOfTest cannot wait for that, because a test may end without waiting for its fault. */
export async function loadRunner(): Promise<void> {
  if (!inVitest) return
  // This is the module of the running Vitest. In its pools vmThreads and vmForks, a CommonJS package cannot import that by name.
  const { __vitest_index__: loaded } = globalThis as { __vitest_index__?: typeof vitest }
  const name = 'vitest' // in a variable, because only its users have it
  // Only faults need it, so only they report that it is missing.
  vitest = loaded ?? await import(name).catch((cause: unknown) => new Error('faults cannot import vitest', { cause })) as typeof vitest
}

/** Arranges that hook runs when the current test ends, and that the test fails if the hook does. It may run twice. */
export async function atEndOfTest(hook: Hook): Promise<void> {
  if (inVitest) {
    afterVitest(hook)
    return
  }
  if (inTest === false) throw new Error(outsideOfTest)
  waiting.push(hook)
  if (process.env.NODE_TEST_CONTEXT !== undefined && !('afterEach' in globalThis)) await afterNodeTest(hook)
}

const outsideOfTest = 'a fault ends with its test, so add it in beforeEach, or in a test that does not run concurrently'
const concurrentTest = 'a fault ends with its test, but Vitest does not show which of its concurrent tests has added it: ' +
  'remove .concurrent, or give this test and its suites the option { concurrent: false }'

function afterVitest(hook: Hook): void {
  if (vitest instanceof Error) throw vitest
  if (isVitestConcurrent()) throw new Error(concurrentTest)
  try {
    vitest.onTestFinished(hook)
  } catch (cause) {
    throw new Error(outsideOfTest, { cause })
  }
}

async function afterNodeTest(hook: Hook): Promise<void> {
  // If the hook itself failed, Node would skip the later ones, which end the test's services. An uncaught error fails only the test.
  const fail = AsyncResource.bind((error: unknown) => new Promise<void>(resolve => setImmediate(() => {
    resolve()
    throw error
  })))
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- it must not wait, and other runners must not load it
  const { after, before } = require('node:test') as typeof import('node:test')
  let context = undefined as TestContext | SuiteContext | undefined
  before(running => { context = running }) // it runs at once, and gets the test even if this is its beforeEach
  // This runs when the caller's test or hook ends. After a hook, the test has neither passed nor failed.
  after(async running => {
    const { passed, error } = running as { passed?: boolean, error?: unknown }
    if (passed === true || error) await hook().catch(fail)
    else if ('after' in running) running.after(hook)
  })
  await new Promise(setImmediate)
  if (context !== undefined && !('after' in context)) throw new Error(outsideOfTest)
}
