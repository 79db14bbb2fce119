// Follows the tests of Jest by the events of its runner, jest-circus.
import { begin, end, endBody, onlyTest, type Runner } from './outcomes'

interface JestTest {
  errors: unknown[]
  concurrent?: boolean
}

type Handler = (event: { name: string, test?: JestTest }) => Promise<void>

/** Returns Jest, if this package is loaded in the sandbox of a test file, and Jest has set up its runner there. */
export function findJest(): Runner | undefined {
  // This is the list of addEventHandler. A project need not be able to import jest-circus, which exports that function.
  const handlers = Reflect.get(globalThis, Symbol.for('EVENT_HANDLERS')) as Handler[] | undefined
  const stateKey = Object.getOwnPropertySymbols(globalThis).find(symbol => symbol.description === 'JEST_STATE_SYMBOL')
  if (handlers === undefined || stateKey === undefined) return undefined
  handlers.push(handle)
  const { currentlyRunningTest } = Reflect.get(globalThis, stateKey) as { currentlyRunningTest: JestTest | null }
  if (currentlyRunningTest !== null) follow(currentlyRunningTest)
  return { current: onlyTest }
}

const handle: Handler = async ({ name, test }) => {
  if (test === undefined) return
  try {
    if (name === 'test_started') follow(test)
    if (name === 'test_fn_success' || name === 'test_fn_failure') await endBody(test)
    if (name === 'test_done') await end(test)
  } catch (error) {
    test.errors.push(error)
  }
}

function follow(test: JestTest): void {
  if (test.concurrent) return // Jest does not show which of its concurrent tests is the caller
  begin(test, { failed: () => test.errors.length > 0, skipped: () => false, show: text => test.errors.push({ message: text, stack: text }) })
}
