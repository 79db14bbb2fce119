// Tests of the installed package.
const assert = require('node:assert/strict')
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
  await assert.rejects(kafka.fault('loose-answer'), /lose-answer/)
  await kafka.fault('drop topic=odrers')
  await assert.rejects(kafka.stop(), /never happened/)
  assert.throws(() => process.kill(kafka.pid, 0), { code: 'ESRCH' })
})

test('a variable of the project is skipped', async t => {
  process.env.KAFKA_COMPRESSION_TYPE = 'none'
  t.after(() => { delete process.env.KAFKA_COMPRESSION_TYPE })
  const [[warning], kafka] = await Promise.all([once(process, 'warning'), oncelog.start()])
  assert.match(warning.message, /KAFKA_COMPRESSION_TYPE is skipped/)
  await kafka.stop()
})

test('send takes each form of record', async () => {
  const kafka = await oncelog.start('--topic', 'wide:3')
  await kafka.send('orders', 'a', '', Buffer.from([255]), { value: null }, { value: { id: 1 } }, { valueJSON: 'a' })
  for (const [wrong, reason] of [[{ id: 1 }, /no field id/], [{ key: 'k' }, /needs a value/], [['a'], /\.\.\.records/]]) {
    await assert.rejects(kafka.send('orders', 'valid', wrong), reason)
  }
  const values = (await kafka.records('orders')).map(({ value }) => value && value.toString('latin1'))
  assert.deepEqual(values, ['a', '', '\xff', null, '{"id":1}', '"a"'])

  const [key, value, trace] = ['k', 'v', 't'].map(text => Buffer.from(text))
  const record = { key, value, headers: { trace }, partition: 2, timestamp: new Date(Date.now() - 60_000) }
  await kafka.send('wide', record)
  assert.deepEqual(await kafka.records('wide'), [{ ...record, topic: 'wide', offset: 0 }])
  await kafka.stop()
})

test('a frozen broker does not hold back the end of a test', { timeout: 30_000 }, async () => {
  const kafka = await oncelog.start()
  await kafka.fault('drop api=Produce topic=orders')
  process.kill(kafka.pid, 'SIGSTOP')
  assert.match(await kafka.problems(), /timed out/)
  await assert.rejects(kafka.stop(), /timed out/)
  assert.throws(() => process.kill(kafka.pid, 0), { code: 'ESRCH' })
})
