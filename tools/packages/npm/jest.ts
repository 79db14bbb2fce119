// Follows the tests of Jest by the events of its runner, jest-circus.
import { begin, end, endBody, innermostSuite, onlyTest, runAll, suites, type Runner } from './outcomes'

interface JestTest {
  errors: unknown[]
  concurrent?: boolean
}

type Handler = (event: { name: string, test?: JestTest }) => Promise<void>

const concurrent = new Set<JestTest>()

/** Returns Jest, if this package is loaded in the sandbox of a test file, and Jest has set up its runner there. */
export function findJest(): Runner | undefined {
  // This is the list of addEventHandler. A project need not be able to import jest-circus, which exports that function.
  const handlers = Reflect.get(globalThis, Symbol.for('EVENT_HANDLERS')) as Handler[] | undefined
  const stateKey = Object.getOwnPropertySymbols(globalThis).find(symbol => symbol.description === 'JEST_STATE_SYMBOL')
  if (handlers === undefined || stateKey === undefined) return undefined
  handlers.push(handle)
  const { currentlyRunningTest } = Reflect.get(globalThis, stateKey) as { currentlyRunningTest: JestTest | null }
  if (currentlyRunningTest !== null) follow(currentlyRunningTest)
  return { current: onlyTest, suite: () => concurrent.size > 0 ? undefined : innermostSuite() }
}

const handle: Handler = async ({ name, test }) => {
  if (name === 'run_describe_start') suites.push({ cleanups: [] })
  if (name === 'run_describe_finish') await runAll(suites.pop()?.cleanups ?? [])
  if (test === undefined) return
  if (name === 'test_done') concurrent.delete(test)
  try {
    if (name === 'test_started') follow(test)
    if (name === 'test_fn_success' || name === 'test_fn_failure') await endBody(test)
    if (name === 'test_done') await end(test)
  } catch (error) {
    test.errors.push(error)
  }
}

function follow(test: JestTest): void {
  if (test.concurrent) {
    concurrent.add(test) // Jest does not show which of these is the caller
    return
  }
  begin(test, { failed: () => test.errors.length > 0, skipped: () => false, show: text => test.errors.push({ message: text, stack: text }) })
}
