// Runs the program as a broker, or as the wrapper of a service.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { program } from './program'

/** A process that ends with its standard input, and so with this process. */
export interface Child {
  /** Its first line of output, or undefined if it has ended without one. From then on, it does not keep this process alive. */
  firstLine: Promise<string | undefined>
  /** Its exit code. */
  ended: Promise<number | null>
  /** Ends it, and waits for that. It can be repeated. */
  stop(byForce: boolean): Promise<void>
}

// Ctrl-C must not reach the child, because a test can handle it. On Windows, windowsHide gives the child its own console.
const awayFromTerminal = { detached: process.platform !== 'win32', windowsHide: true }

/** Starts a command of the program, and passes its standard error to print. */
export function launch(command: string, flags: string[], print: (text: string) => void, variables: Record<string, string> = {}): Child {
  // In Jest, process.env is a copy, which spawn does not see by default.
  const env = { ...process.env, ...variables }
  const child = spawn(program(), [command, '--until-eof', '-o', 'json', ...flags], { ...awayFromTerminal, env })
  const ended = once(child, 'close').then(([code]) => code as number | null)
  child.stderr.setEncoding('utf8').on('data', print)
  const handles = [child, ...child.stdio.filter(stream => stream instanceof Socket)]
  const firstLine = Promise.race([once(createInterface(child.stdout), 'line'), ended.then(() => [])]).then(([line]) => {
    if (!child.stdin.writableEnded) for (const handle of handles) handle.unref()
    return line as string | undefined
  })
  return {
    firstLine, ended,
    async stop(byForce) {
      for (const handle of handles) handle.ref()
      child.stdin.end()
      if (byForce) child.kill('SIGKILL')
      await Promise.allSettled([ended]) // firstLine has the error if it could not be started
    }
  }
}
