// Finds the test runner of this process, and the end of its current test.
import { findJest } from './jest'
import { findMocha } from './mocha'
import { findNodeTest, followNodeTests } from './node-test'
import { innermost, outsideOfTest, runAll, type Hook, type Runner, type Scope, type Test } from './outcomes'
import { findVitest } from './vitest'

// Node's runner is not kept here, because the tests of other runners can load node:test for its mocks.
let found = findVitest() ?? findJest() ?? findMocha()
if (found === undefined && !hasOtherRunner()) followNodeTests()

/** Without a test runner, these hooks run when the process ends. */
const waiting: Hook[] = []
// An unhandled rejection ends the process with an error.
process.on('beforeExit', () => { void runAll(waiting) })

/** Returns the tests that run now, without those that wait for a subtest. */
export function runningTests(): Test[] {
  followRunner()
  return innermost()
}

/** Arranges that a check runs when the body of the current test ends, and that the test fails if the check does. */
export function atEndOfBody(check: Hook): void {
  const test = currentTest()
  if (test?.bodyEnded) throw new Error(outsideOfTest)
  const checks = test?.checks ?? waiting
  checks.push(check)
}

/** Arranges that a hook runs when the current test ends. The hook must not fail. */
// eslint-disable-next-line @typescript-eslint/require-await -- it rejects if there is no current test
export async function atEndOfTest(hook: Hook): Promise<void> {
  const test = currentTest()
  if (test?.after) test.after(hook)
  else (test?.hooks ?? waiting).push(hook)
}

/** Returns the caller's test or suite. In a script, it returns a scope that never ends. It throws if it cannot find the end. */
export function currentScope(): Scope {
  try {
    return currentRunner()?.suite() ?? currentTest() ?? { cleanups: [] }
  } catch (error) {
    throw new Error(`run must find the end of its test, as fault must: ${(error as Error).message}`)
  }
}

function followRunner(): Runner | undefined {
  found ??= findJest() // Jest loads setupFiles before its runner
  found?.follow?.()
  return found
}

/** Returns the caller's test, or undefined in a script without a test runner. It throws if it cannot find the end of the test. */
function currentTest(): Test | undefined {
  return currentRunner()?.current()
}

/** Returns the test runner, or undefined in a script. It throws if there is one whose tests it cannot follow. */
function currentRunner(): Runner | undefined {
  const runner = followRunner()
  if (runner !== undefined) return runner
  if (isOutsideOfJestSandbox()) {
    throw new Error('a fault ends with its test, but a test environment or globalSetup of Jest cannot see the tests: ' +
      'start this broker in beforeAll, for example in a file of setupFilesAfterEnv')
  }
  if (hasOtherRunner()) {
    throw new Error('a fault ends with the body of its test, but oncelog cannot find a test here: ' +
      "add it in a test or in beforeEach, and use Node's test runner, Vitest, Mocha, or Jest 30 or later")
  }
  return findNodeTest()
}

function isOutsideOfJestSandbox(): boolean {
  return Object.keys(require.cache).some(name => /[\\/]jest-runtime[\\/]/.test(name))
}

/** Reports whether this looks like a test runner, or like a sandbox of Jest, although none of the known runners was found. */
function hasOtherRunner(): boolean {
  return 'afterEach' in globalThis || Symbol.for('jest-native-promise') in globalThis
}
