// Finds the end of the current test in Node's test runner, Vitest, Jest and Mocha.
import { AsyncResource } from 'node:async_hooks'
import type { SuiteContext, TestContext } from 'node:test'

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

const inVitest = process.env.VITEST !== undefined
const { afterEach } = globalThis as { afterEach?: (hook: Hook) => void }
// Jest and Mocha take hooks only while they collect the tests, which is when a test file imports this package.
if (!inVitest && afterEach !== undefined && !jestHasStarted()) afterEach(runWaiting)

/** Reports whether Jest is already running tests. It would then fail the file for a new hook. */
function jestHasStarted(): boolean {
  const state = Object.getOwnPropertySymbols(globalThis).find(symbol => symbol.description === 'JEST_STATE_SYMBOL')
  return state !== undefined && (Reflect.get(globalThis, state) as { hasStarted?: boolean }).hasStarted === true
}

/** Arranges that hook runs when the current test ends, and that the test fails if the hook does. It may run twice. */
export async function atEndOfTest(hook: Hook): Promise<void> {
  if (inVitest) return afterVitest(hook)
  waiting.push(hook)
  if (process.env.NODE_TEST_CONTEXT !== undefined && afterEach === undefined) await afterNodeTest(hook)
}

const outsideOfTest = 'a fault ends with its test, so add it in a test or in beforeEach'

async function afterVitest(hook: Hook): Promise<void> {
  const name = 'vitest' // in a variable, because only its users have it
  const vitest = await import(name) as { onTestFinished(hook: Hook): void }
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
  const { after, before } = await import('node:test')
  let context: TestContext | SuiteContext | undefined
  before(running => { context = running }) // it runs at once, and gets the test even if this is its beforeEach
  await new Promise(setImmediate)
  if (context === undefined) return
  if (!('after' in context)) throw new Error(outsideOfTest)
  let inBeforeEach = false // there, Node would not attribute an uncaught error to the test
  context.after(() => inBeforeEach ? hook() : hook().catch(fail))
  after(() => { inBeforeEach = true }) // in beforeEach, it runs before the test; in a test, after the hook above
}
