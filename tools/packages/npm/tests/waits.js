// Holds a broker until the test runner is killed.
const { test } = require('node:test')
const { writeFileSync } = require('node:fs')
const oncelog = require('oncelog')

test('waits', async () => {
  const kafka = await oncelog.start()
  writeFileSync(process.env.PID_FILE, `${kafka.pid}\n`)
  await new Promise(resolve => setInterval(resolve, 2 ** 31 - 1))
})
