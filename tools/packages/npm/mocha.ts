// Follows the tests of Mocha. It wraps methods of Mocha's runner, because a hook cannot fail just its test, nor precede a suite's hooks.
import { cancellation } from './api'
import { begin, end, endBody, innermostSuite, onlyTest, outsideOfTest, runAll, suites, type Runner } from './outcomes'

interface MochaTest {
  state?: string
  pending: boolean
  err?: Error
}

type Done = (error?: unknown, suite?: unknown) => void

interface MochaRunner {
  test: MochaTest
  /** Runs one kind of hooks of the current suite, even if it has none. */
  hook: (this: MochaRunner, name: string, done: Done) => void
  /** Runs the beforeEach hooks of the test. */
  hookDown: (this: MochaRunner, name: string, done: Done) => void
  runTest: (this: MochaRunner, done: Done) => void
  /** Runs the afterEach hooks of the test. It is called again if one of them fails. */
  hookUp: (this: MochaRunner, name: string, done: Done) => void
}

/** The errors of bodies that Mocha has not recorded yet. */
const failures = new WeakMap<MochaTest, unknown>()

/** Returns Mocha, if this process has loaded it. */
export function findMocha(): Runner | undefined {
  const file = Object.keys(require.cache).find(name => /[\\/]mocha[\\/]lib[\\/]mocha\.c?js$/.test(name))
  if (file === undefined) return undefined
  const { Runner } = require.cache[file]?.exports as { Runner?: { prototype: Partial<MochaRunner> } }
  const { hook, hookDown, runTest, hookUp } = Runner?.prototype ?? {}
  if (Runner === undefined || !hook || !hookDown || !runTest || !hookUp) return undefined
  Object.assign(Runner.prototype, wrap({ hook, hookDown, runTest, hookUp }))
  return { current: () => onlyTest(`${outsideOfTest}, and import oncelog before that test begins`), suite: innermostSuite }
}

function wrap({ hook, hookDown, runTest, hookUp }: Omit<MochaRunner, 'test'>): Omit<MochaRunner, 'test'> {
  return {
    hook(name, done) {
      if (name === 'beforeAll') suites.push({ cleanups: [] })
      hook.call(this, name, name === 'afterAll' ? error => { after(runAll(suites.pop()?.cleanups ?? []), () => { done(error) }) } : done)
    },
    hookDown(name, done) {
      follow(this.test)
      hookDown.call(this, name, done)
    },
    runTest(done) {
      const { test } = this
      runTest.call(this, error => {
        if (error) failures.set(test, error)
        // A callback of eachFault can have ended the body, as by this.timeout, and the later tests would inherit its cancellation.
        cancellation.exit(() => { after(endBody(test), verdict => { done(error ?? verdict) }) })
      })
    },
    hookUp(name, done) {
      const { test } = this
      // A rule is still active here only if a beforeEach has failed or has skipped the test, so its verdict does not matter.
      after(endBody(test), () => {
        hookUp.call(this, name, (error, suite) => { after(end(test), () => { done(error, suite) }) })
      })
    }
  }
}

const nextTick = process.nextTick.bind(process) // a test can fake it

/** Calls next with the error of a promise, if any. It does so outside of the promise, so that Mocha sees what next throws. */
function after(promise: Promise<void>, next: (error?: unknown) => void): void {
  promise.then(() => { nextTick(next) }, (error: unknown) => { nextTick(next, error) })
}

function follow(test: MochaTest): void {
  begin(test, {
    failed: () => test.state === 'failed' || failures.has(test),
    skipped: () => test.pending,
    show(text) {
      const error = test.err ?? failures.get(test)
      if (error instanceof Error) Reflect.set(error, 'stack', `${error.stack ?? error.message}\n\n${text}`)
    }
  })
}
