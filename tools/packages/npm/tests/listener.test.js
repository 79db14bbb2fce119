// Tests with a listener that requires certificates. test.sh creates the files in the directory tls.
const assert = require('node:assert/strict')
const { readFileSync } = require('node:fs')
const { test } = require('node:test')
const { Kafka, logLevel } = require('kafkajs')
const oncelog = require('oncelog')

async function write(kafka, topic, keyStore, retries) {
  const own = keyStore && readFileSync(keyStore)
  const ssl = { ca: readFileSync('tls/server.crt'), cert: own, key: own }
  const retry = { retries, initialRetryTime: 10 }
  const settings = { brokers: kafka.bootstrap.split(','), ssl, retry, connectionTimeout: 60_000, logLevel: logLevel.NOTHING }
  const producer = new Kafka(settings).producer()
  try {
    await producer.connect()
    await producer.send({ topic, messages: [{ value: 'one' }] })
  } finally {
    await producer.disconnect()
  }
}

for (const flags of [[], ['--faults', '--brokers', '3']]) {
  test(`only a client with a certificate is served ${flags.join(' ')}`, async () => {
    const kafka = await oncelog.start('--config', 'tls/server.properties', ...flags)
    await kafka.send('orders', 'a')
    await assert.rejects(write(kafka, 'orders', undefined, 0))
    await assert.rejects(write(kafka, 'orders', 'tls/server.pem', 0))
    await write(kafka, 'orders', 'tls/client.pem', 10)
    assert.deepEqual((await kafka.records('orders')).map(({ value }) => String(value)), ['a', 'one'])
    if (flags.length > 0) {
      await kafka.fault('lose-response api=Produce topic=orders')
      await write(kafka, 'orders', 'tls/client.pem', 10)
      assert.match(await kafka.problems(), /orders-0.*duplicate/)
    }
    await kafka.reset()
    await kafka.send('orders', 'b')
    assert.equal((await kafka.records('orders')).length, 1)
    await kafka.stop()
  })
}
