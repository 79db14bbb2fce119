// Tests of run and eachFault that need only one test runner. scopes.js has the others.
const assert = require('node:assert/strict')
const { spawn } = require('node:child_process')
const { once } = require('node:events')
const { realpathSync } = require('node:fs')
const { tmpdir } = require('node:os')
const { createInterface } = require('node:readline')
const { describe, test } = require('node:test')
const { pathToFileURL } = require('node:url')
const oncelog = require('oncelog')
const { alive, run } = require('./family')

const quick = ['--topic', 'orders', '--topic', 'receipts', '--set', 'oncelog.idle.quiet.ms=100']
const sendTo = kafka => n => kafka.send('orders', { key: String(n), value: { id: n } })

describe('a service', { concurrency: true }, () => {
  test('gets its address, variables and directory, and a wait fails with its exit code and output', async () => {
    await using kafka = await oncelog.start()
    const script = `const { env, argv, cwd, exit } = process
      console.log([env.KAFKA_BOOTSTRAP_SERVERS, env.OWN, argv[1], cwd()].join())
      exit(3)`
    await kafka.run('node', '-e', script, 7, { env: { OWN: 'a=b,{brokers}' }, cwd: pathToFileURL(tmpdir()) })
    const output = [kafka.bootstrap, 'a=b', kafka.bootstrap, 7, realpathSync(tmpdir())].join()
    await assert.rejects(kafka.waitUntilIdle(), ({ message }) => message.includes('exit code 3') && message.includes(output))
    await assert.rejects(kafka.eachFault(assert.fail, assert.fail), /exit code 3/)
  })

  test('that cannot start is an error', async () => {
    await using kafka = await oncelog.start()
    await assert.rejects(kafka.run('no-such-program'), /cannot start the service.*no-such-program/)
    await assert.rejects(kafka.run('node service.mjs'), /each of its arguments separately/)
    await assert.rejects(kafka.run('node', { cwd: 'no-such-directory' }), /no-such-directory/)
    await using headless = await oncelog.start('--headless')
    await assert.rejects(headless.run('node'), /without --headless/)
  })

  test('has ended when its broker has stopped', async () => {
    const kafka = await oncelog.start()
    const family = await run(kafka)
    await kafka.stop()
    assert.deepEqual(alive(family), [])
  })

  for (const isKilled of [false, true]) {
    test(`ends with a script that ${isKilled ? 'is killed' : 'does not stop its broker'}`, async t => {
      const script = spawn('node', isKilled ? ['held.js', 'wait'] : ['held.js'], { stdio: ['ignore', 'pipe', 'inherit'] })
      const exited = once(script, 'exit')
      const { value: line } = await createInterface(script.stdout)[Symbol.asyncIterator]().next()
      if (isKilled) script.kill('SIGKILL')
      assert.deepEqual(await exited, isKilled ? [null, 'SIGKILL'] : [0, null])
      await t.waitFor(() => assert.deepEqual(alive(JSON.parse(line)), []), { timeout: 60_000 })
    })
  }

  test('skips a fault, and fails with a report whose cause is the error of send', async () => {
    await using kafka = await oncelog.start(...quick)
    await kafka.run('node', 'service.mjs')
    const cause = new RangeError('on purpose')
    const send = n => n < 2 ? sendTo(kafka)(n) : Promise.reject(cause)
    const message = /send\(2\) has failed: RangeError: on purpose.*ONCELOG_FAULT='redeliver orders'/s
    await assert.rejects(kafka.eachFault(send, () => {}, { skip: 'lose response to write receipts' }), { message, cause })
  })

  test('has its check repeated, but one that returns false is refused and leaves no rule', async () => {
    await using kafka = await oncelog.start(...quick)
    await kafka.run('node', 'service.mjs')
    const rules = async () => (await fetch(`${kafka.console}/api/faults`)).text()
    const checked = []
    await assert.rejects(kafka.eachFault(sendTo(kafka), async n => {
      if (checked.push(n) === 1) throw undefined
      if (n === 2) assert.match(await rules(), /api=/)
      return n < 2
    }), { name: 'TypeError', message: /returned false/ })
    assert.deepEqual(checked, [0, 0, 0, 1, 2]) // a check that has passed late follows one more wait
    assert.doesNotMatch(await rules(), /api=/)
  })
})
