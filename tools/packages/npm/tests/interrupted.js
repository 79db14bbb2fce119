// Handles Ctrl-C, and then uses its broker. package.test.js runs it in a process group of its own.
const assert = require('node:assert/strict')
const { execFileSync } = require('node:child_process')
const { once } = require('node:events')
const oncelog = require('oncelog')

const groupOf = pid => Number(execFileSync('ps', ['-o', 'pgid=', '-p', pid]))

oncelog.start().then(async kafka => {
  const interrupted = once(process, 'SIGINT')
  process.kill(-process.pid, 'SIGINT') // as a terminal does
  await Promise.all([interrupted, kafka.send('orders', 'a')])
  assert.equal((await kafka.records('orders')).length, 1)
  assert.notEqual(groupOf(kafka.pid), groupOf(process.pid)) // so it was not just slow to end
  await kafka.stop()
})
