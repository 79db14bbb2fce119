#!/usr/bin/env node
// The command oncelog: runs the program with the arguments of this process, and ends as it does.
import { spawn } from 'node:child_process'
import { constants } from 'node:os'
import { program } from './program'

function path(): string {
  try {
    return program()
  } catch (error) {
    console.error(`oncelog: ${(error as Error).message}`)
    process.exit(1)
  }
}

const child = spawn(path(), process.argv.slice(2), { stdio: 'inherit' })
child.on('exit', (code, signal) => { process.exitCode = code ?? 128 + constants.signals[signal ?? 'SIGKILL'] })
process.on('SIGTERM', () => { child.kill('SIGTERM') })
// On Windows, Ctrl-C reaches the program, too, which then ends cleanly. There, kill would end it by force.
process.on('SIGINT', () => { if (process.platform !== 'win32') child.kill('SIGINT') })
