// Follows the tests of Node's test runner.
import { executionAsyncResource } from 'node:async_hooks'
import type { SuiteContext, TestContext } from 'node:test'
import { begin, end, endBody, outsideOfTest, runAll, running, type Runner, type Scope, type Test } from './outcomes'

type Module = typeof import('node:test')
type Context = TestContext & { error?: unknown }

/** Node's own object for a test or a suite. No public hook runs between a test's body and the afterEach hooks of its suite. */
interface Internal {
  parent: Internal | null
  concurrency: number
  skipped: boolean
  hooks: { afterEach: { run(given: { ctx: Context }): Promise<void> }[], ownAfterEachCount: number }
  fail(error: unknown): void
  /** Only a hook has a type, and the test or suite that has defined it. */
  hookType?: string
  parentTest?: Internal
  reportedType: string
  runHook: (this: Internal, name: string, given: unknown) => Promise<void>
}

const internals = new WeakMap<Context, Internal>()
/** The suites and tests whose first afterEach hook runs the checks. */
const prepared = new WeakSet<Internal>()

/** Returns Node's test runner, if this process has loaded it. */
export function findNodeTest(): Runner | undefined {
  const { moduleLoadList = [] } = process as { moduleLoadList?: string[] }
  if (!moduleLoadList.includes('NativeModule test')) return undefined
  const module = process.getBuiltinModule('node:test')
  return { current: () => current(module), suite: () => suite(module) }
}

/** Follows each test of `node --test` from its start, so that it can be explained. Call it only while no test runs. */
export function followNodeTests(): void {
  // A program that a test starts inherits the variable, and a hook would make it a test.
  if (process.env.NODE_TEST_CONTEXT === undefined || findNodeTest() === undefined) return
  const { beforeEach, afterEach } = process.getBuiltinModule('node:test')
  beforeEach(context => { follow(context as Context) })
  afterEach(end)
}

function follow(context: Context): Test {
  context.after(() => end(context)) // afterEach is earlier, but does not run for a test that skips itself
  return begin(context, {
    path: context.fullName,
    after(hook) { context.after(hook) },
    failed: () => Boolean(context.error),
    skipped: () => internals.get(context)?.skipped === true,
    show(text) { for (const line of text.split('\n')) context.diagnostic(line) }
  })
}

function current({ before, getTestContext }: Module): Test {
  const owner = getTestContext() // in a beforeEach, that is the suite
  let context = undefined as Context | SuiteContext | undefined
  if (owner !== undefined) before(given => { context = given }) // it runs at once, and gets the test even in a beforeEach
  if (context === undefined || !('after' in context) || context.passed || context.error) throw new Error(outsideOfTest)
  const { parent } = internalOf(context)
  // Concurrent tests share their beforeEach, which knows only the latest of them.
  if (parent === null || owner !== context && parent.concurrency > 1) throw new Error(outsideOfTest)
  checkFirst(parent)
  return running.get(context) ?? follow(context)
}

function suite({ before, getTestContext }: Module): Scope | undefined {
  let caller = undefined as Internal | undefined
  if (getTestContext() !== undefined) before(() => { caller = (executionAsyncResource() as Partial<Internal>).parentTest })
  const scope = { cleanups: [] }
  if (caller === undefined) return scope // the tests are still being defined
  const { hookType, parentTest: owner } = caller
  if (owner === undefined || hookType?.endsWith('Each')) return undefined
  if (owner.reportedType !== 'suite') return owner.parent === null ? scope : undefined // the root ends with the process
  const { runHook } = owner // a further after hook would be skipped if an earlier one fails
  owner.runHook = (name, given) => runHook.call(owner, name, given).finally(() => runAll(name === 'after' ? scope.cleanups : []))
  return scope
}

function internalOf(context: Context): Internal {
  let test = undefined as Partial<Internal> | undefined
  context.before(() => { test = (executionAsyncResource() as { parentTest?: Internal }).parentTest })
  if (typeof test?.fail !== 'function' || !Array.isArray(test.hooks?.afterEach)) {
    throw new Error(`a fault ends with the body of its test, which oncelog cannot find in Node ${process.version}: upgrade oncelog`)
  }
  internals.set(context, test as Internal)
  return test as Internal
}

function checkFirst(parent: Internal): void {
  if (prepared.has(parent)) return
  prepared.add(parent)
  // If the hook itself failed, Node would skip the later ones, which end the test's services.
  const run = ({ ctx }: { ctx: Context }) => endBody(ctx).catch((error: unknown) => { internals.get(ctx)?.fail(error) })
  parent.hooks.afterEach = [{ run }, ...parent.hooks.afterEach] // a concurrent test may be walking through the old list
  parent.hooks.ownAfterEachCount++
}
