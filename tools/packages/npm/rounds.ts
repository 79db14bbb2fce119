// The loop of eachFault. The broker decides each step.
import { inspect, stripVTControlCharacters } from 'node:util'
import { ask, askToEnd, cancellation, withRealTicks } from './api'
import { atEndOfBody } from './runners'

/** The test's part of a round, which gets the number of that round. It can return a promise. */
export type Step = (n: number) => unknown

interface Instruction {
  id: string
  do: 'send' | 'check' | 'poll' | 'pass' | 'fail'
  round: number
  progress?: string
  report?: string
}

const unfinished = 'the test has ended before eachFault: await it, and give the test a timeout of several minutes'
const returnsFalse = 'the check of eachFault has returned false: it must throw if the results are wrong, as assert and expect do'

/** Follows the instructions of the broker whose console is at an address, until they end or the body of the current test does. */
export async function eachFault(console: string, steps: Record<'send' | 'check', Step>, skip: string[]): Promise<void> {
  const controller = new AbortController()
  let path = '/api/rounds'
  let isOver = false
  async function end(): Promise<void> {
    isOver = true
    if (path !== '/api/rounds') await askToEnd(console, 'DELETE', path, {})
  }
  atEndOfBody(async () => {
    if (isOver) return
    controller.abort(new Error(unfinished))
    await withRealTicks(end)
    throw new Error(unfinished)
  })

  async function follow(): Promise<void> {
    let body: object = { skip, only: process.env.ONCELOG_FAULT ?? '' }
    let failure: ErrorOptions | undefined
    for (;;) {
      const next = JSON.parse(await ask(console, 'POST', path, {}, JSON.stringify(body))) as Instruction
      path = `/api/rounds/${next.id}`
      if (next.progress) process.stderr.write(`oncelog: ${next.progress}\n`)
      if (next.do === 'pass') return
      if (next.do === 'fail') throw new Error(next.report, failure)
      body = {}
      if (next.do === 'poll') continue
      const [result] = await Promise.allSettled([Promise.try(steps[next.do], next.round)])
      if (next.do === 'check' && result.status === 'fulfilled' && result.value === false) throw new TypeError(returnsFalse)
      failure = result.status === 'rejected' ? { cause: result.reason } : undefined
      if (isSkip(failure?.cause)) throw failure?.cause
      if (failure !== undefined) body = { error: textOf(failure.cause) }
    }
  }
  const context: { signal?: AbortSignal } = { signal: controller.signal }
  try {
    await cancellation.run(context, follow)
  } catch (error) {
    if (!controller.signal.aborted) await end().catch((other: unknown) => { process.emitWarning(String(other), 'OncelogWarning') })
    throw controller.signal.reason ?? error
  } finally {
    delete context.signal // a client that a callback has created can outlive the test
  }
  isOver = true
}

/** Reports whether Mocha or Vitest has thrown this to skip the test. */
function isSkip(error: unknown): boolean {
  return Error.isError(error) && error.constructor.name === 'PendingError'
}

function textOf(error: unknown): string {
  const text = Error.isError(error) ? String(error) : inspect(error)
  return stripVTControlCharacters(text).slice(0, 8000).toWellFormed()
}
