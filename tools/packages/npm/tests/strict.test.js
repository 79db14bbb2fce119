// The advice of docs/guides/strict.md, with KafkaJS. test.sh copies create-topic.js and late-lookup.txt from that page.
const assert = require('node:assert/strict')
const { randomUUID } = require('node:crypto')
const { readFileSync } = require('node:fs')
const { test } = require('node:test')
const { Kafka, logLevel } = require('kafkajs')
const oncelog = require('oncelog')
const createTopic = require('./create-topic')

// inStrictMode runs a test with its own broker. connect returns an admin, a producer or a consumer that lasts until the test ends.
function inStrictMode(title, flags, run) {
  test(title, { timeout: 300_000 }, async () => {
    const broker = await oncelog.start('--strict', ...flags)
    const clients = []
    async function connect(kind, options = {}) {
      const settings = { brokers: [broker.bootstrap], connectionTimeout: 60_000, retry: options.retry, logLevel: logLevel.NOTHING }
      const client = new Kafka(settings)[kind](options)
      clients.push(client)
      await client.connect()
      return client
    }
    try {
      await run(connect, broker)
    } finally {
      await Promise.all(clients.map(client => client.disconnect()))
      await broker.stop()
    }
  })
}

// fails repeats a program with new names until it fails. On a busy machine, it can be so slow that it misses a race.
function fails(expected, program) {
  return assert.rejects(async () => {
    for (let attempt = 0; attempt < 30; attempt++) await program(randomUUID())
  }, expected)
}

inStrictMode('a new topic must be listed before a consumer subscribes', [], async connect => {
  const admin = await connect('admin')
  const unknown = /This server does not host this topic-partition/
  async function subscribeAfter(create, topic) {
    const consumer = await connect('consumer', { groupId: topic })
    await create()
    await consumer.subscribe({ topic })
  }
  await subscribeAfter(() => createTopic(admin, 'orders'), 'orders')
  await fails(unknown, topic => subscribeAfter(() => admin.createTopics({ topics: [{ topic }], waitForLeaders: false }), topic))
  await fails(unknown, topic => admin.createTopics({ topics: [{ topic }] }))
})

async function readOffsets(admin) {
  await admin.listTopics() // otherwise, KafkaJS needs a retry to find the brokers
  return admin.fetchOffsets({ groupId: 'billing' })
}

inStrictMode('the coordinator is not found without a retry', [], async connect => {
  await assert.rejects(readOffsets(await connect('admin', { retry: { retries: 0 } })), /coordinator/i)
})

inStrictMode('the library retries until it has found the coordinator', [], async connect => {
  assert.deepEqual(await readOffsets(await connect('admin')), [])
})

inStrictMode('a result is found by its number, and not by its position', ['--topic', 'orders:3'], async connect => {
  await (await connect('producer')).send({ topic: 'orders', messages: [{ partition: 0, value: 'one' }] })
  const ends = await (await connect('admin')).fetchTopicOffsets('orders')
  assert.equal(ends[0].offset, '0')
  assert.equal(ends.find(end => end.partition === 0).offset, '1')
})

const withoutDelay = ['--faults', '--set', 'group.initial.rebalance.delay.ms=0']

inStrictMode('the fault rule shows a write before the lookup of the latest offset', withoutDelay, async (connect, broker) => {
  await broker.fault(readFileSync('late-lookup.txt', 'utf8').trim())
  async function writeAfterStart(topic, { fromBeginning = false, waits = false } = {}) {
    const values = []
    await broker.send(topic, 'old')
    const consumer = await connect('consumer', { groupId: topic, maxWaitTimeInMs: 100 })
    await consumer.subscribe({ topic, fromBeginning })
    await consumer.run({ eachMessage: async ({ message }) => values.push(String(message.value)) })
    if (waits) await broker.waitFor(topic, { members: 1 })
    await broker.send(topic, 'next')
    while (!values.includes('later')) await broker.send(topic, 'later') // only a later record proves that one was skipped
    await consumer.disconnect()
    assert.ok(values.includes('next'), 'the record was skipped')
  }
  await fails(/the record was skipped/, writeAfterStart)
  await writeAfterStart('earliest', { fromBeginning: true })
  await writeAfterStart('position', { waits: true })
})
