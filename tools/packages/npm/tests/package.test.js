// Tests of the installed package.
const assert = require('node:assert/strict')
const { execFileSync, spawn } = require('node:child_process')
const { once } = require('node:events')
const { test } = require('node:test')
const oncelog = require('oncelog')

test('two brokers have their own registries', async () => {
  const [one, other] = await Promise.all([oncelog.start('--schema-registry'), oncelog.start('--schema-registry')])
  assert.notEqual(one.schemaRegistry, other.schemaRegistry)
  assert.deepEqual(await (await fetch(`${other.schemaRegistry}/subjects`)).json(), [])
  await Promise.all([one.stop(), other.stop()])
})

test('what is missing is named', async () => {
  const kafka = await oncelog.start('--headless')
  await assert.rejects(kafka.records('orders'), /without --headless/)
  assert.throws(() => kafka.schemaRegistry, /--schema-registry/)
  await kafka.stop()
})

test('stop fails if a fault has not happened, and ends the broker', async () => {
  const kafka = await oncelog.start()
  await assert.rejects(kafka.fault('loose-response'), /lose-response/)
  await kafka.fault('drop api=Produce topic=odrers')
  await assert.rejects(kafka.stop(), /never happened/)
  assert.throws(() => process.kill(kafka.pid, 0), { code: 'ESRCH' })
})

test('await using stops the broker at the end of its block, and fails if a fault has not happened', async () => {
  let pid
  await assert.rejects(async () => {
    await using kafka = await oncelog.start()
    pid = kafka.pid
    await kafka.fault('drop api=Produce topic=odrers')
  }, /never happened/)
  assert.throws(() => process.kill(pid, 0), { code: 'ESRCH' })
})

test('await using accepts a broker that has already stopped', async () => {
  await using kafka = await oncelog.start()
  await kafka.stop()
  assert.throws(() => process.kill(kafka.pid, 0), { code: 'ESRCH' })
})

test('a variable of the project is ignored', async t => {
  process.env.KAFKA_MESSAGE_MAX_BYTES = '10000000'
  t.after(() => { delete process.env.KAFKA_MESSAGE_MAX_BYTES })
  await using kafka = await oncelog.start()
  await assert.rejects(kafka.send('scans', 'x'.repeat(3_000_000)), /does not accept this record/)
})

test('a warning of the broker is shown', async () => {
  const started = oncelog.start('--set', 'advertised.listeners=PLAINTEXT://elsewhere.invalid:9093')
  const [[warning], kafka] = await Promise.all([once(process, 'warning'), started])
  assert.match(warning.message, /advertised.listeners=.* is ignored/)
  await kafka.stop()
})

test('send takes each form of record', async () => {
  const kafka = await oncelog.start('--topic', 'wide:3')
  await kafka.send('orders', 'a', '', Buffer.from([255]), { value: null }, { value: { id: 1 } }, { valueJSON: 'a' })
  for (const [wrong, reason] of [[{ id: 1 }, /no field id/], [{ key: 'k' }, /needs a value/], [['a'], /\.\.\.records/]]) {
    await assert.rejects(kafka.send('orders', 'valid', wrong), reason)
  }
  await assert.rejects(kafka.send('orders', { value: 'a', headers: { trace: 'x\ud83d' } }), /half of a surrogate pair/)
  const values = (await kafka.records('orders')).map(({ value }) => value && value.toString('latin1'))
  assert.deepEqual(values, ['a', '', '\xff', null, '{"id":1}', '"a"'])

  const [key, value, trace] = ['k', 'v', 't'].map(text => Buffer.from(text))
  const record = { key, value, headers: { trace }, partition: 2, timestamp: new Date(Date.now() - 60_000) }
  await kafka.send('wide', record)
  assert.deepEqual(await kafka.records('wide'), [{ ...record, topic: 'wide', offset: 0 }])
  await kafka.stop()
})

test('a read hides no record, and a check of nothing fails', async () => {
  const kafka = await oncelog.start('--fixture', 'shop.jsonl')
  assert.equal((await kafka.records('orders', 1)).length, 2)
  await assert.rejects(kafka.records('reciepts'), /did you mean receipts/)
  await assert.rejects(kafka.waitFor('billing', { topic: 'receipts', timeout: 2000 }), /group billing does not exist/)
  await kafka.stop()
})

test('a test can wait for the hit of its rule', async () => {
  const kafka = await oncelog.start()
  const produce = topic => execFileSync('node_modules/.bin/oncelog', ['produce', topic, '-b', kafka.bootstrap], { input: 'a\n' })
  const rule = 'lose-response api=Produce topic=receipts'
  await kafka.fault(rule)
  produce('orders')
  await assert.rejects(kafka.waitForHit(rule, { timeout: 100 }), /had topic=orders/)
  produce('receipts')
  await kafka.waitForHit(rule)
  await kafka.stop()
})

test('a frozen broker does not hold back the end of a test', { timeout: 30_000 }, async () => {
  const kafka = await oncelog.start()
  await kafka.fault('drop api=Produce topic=orders')
  process.kill(kafka.pid, 'SIGSTOP')
  while (!String(execFileSync('ps', ['-o', 'stat=', '-p', kafka.pid])).includes('T')); // a signal takes effect later
  assert.match(await kafka.problems(), /timed out/)
  await assert.rejects(kafka.stop(), /timed out/)
  assert.throws(() => process.kill(kafka.pid, 0), { code: 'ESRCH' })
})

test('a broker outlives Ctrl-C', async () => {
  const program = spawn(process.execPath, ['interrupted.js'], { detached: true, stdio: ['ignore', 'ignore', 'inherit'] })
  assert.deepEqual(await once(program, 'exit'), [0, null])
})

test('the list of headers has their order, repeated keys and null values', async () => {
  const kafka = await oncelog.start()
  await kafka.send('orders', 'a', { value: 'b', headers: { trace: ['1', '2'], none: null, empty: '' } })
  const sorted = '{"topic": "orders", "value": "c", "headers": {"10": "x", "2": "y"}}'
  await fetch(`${kafka.console}/api/send`, { method: 'POST', body: sorted })
  const records = await kafka.records('orders')
  assert.deepEqual(records.map(({ headerList }) => headerList.map(({ key, value }) => [key, value && String(value)])),
    [[], [['trace', '1'], ['trace', '2'], ['none', null], ['empty', '']], [['10', 'x'], ['2', 'y']]])
  assert.deepEqual(records[1].headers, { trace: Buffer.from('2'), none: Buffer.alloc(0), empty: Buffer.alloc(0) })
  await kafka.stop()
})

test('a clear names the records that the test has missed, and leaves the offsets', async () => {
  const kafka = await oncelog.start('--topic', 'orders')
  assert.deepEqual(await kafka.records('orders'), [])
  execFileSync('node_modules/.bin/oncelog', ['produce', 'orders', '-b', kafka.bootstrap], { input: 'late\n' })
  const [[warning]] = await Promise.all([once(process, 'warning'), kafka.clear()])
  assert.match(warning.message, /since the test last read/)
  await kafka.send('orders', 'next')
  assert.deepEqual((await kafka.records('orders')).map(({ offset }) => offset), [1])
  await kafka.stop()
})

for (const writes of [true, false]) {
  test(`the verdict on an outage waits for the end of the test, and a client ${writes ? 'writes' : 'does not write'}`, async () => {
    const kafka = await oncelog.start('--topic', 'orders')
    await kafka.fault('kill node=1')
    await kafka.endFaults()
    const env = { PATH: `node_modules/.bin:${process.env.PATH}` }
    if (writes) execFileSync('oncelog', ['produce', 'orders', '-b', kafka.bootstrap], { input: 'late\n', env })
    await (writes ? kafka.stop() : assert.rejects(kafka.stop(), /no client has ever connected/))
  })
}
