// Executes the commands of ../explanations with KafkaJS; process.go there describes them.
'use strict'
const readline = require('node:readline')
const { setTimeout: sleep } = require('node:timers/promises')
const { Kafka, logLevel } = require('kafkajs')

const topic = 'orders'

/** @param {string} bootstrap */
function connect(bootstrap) {
  const logCreator = () => (entry) => console.error(entry.log.message)
  return new Kafka({ brokers: [bootstrap], logLevel: logLevel.WARN, logCreator })
}

/** @type {import('kafkajs').Producer} */
let producer
/** @type {import('kafkajs').Consumer} */
let consumer
/** @type {Map<number, import('kafkajs').TopicPartitionOffset>} */
const uncommitted = new Map()

/** @param {string} value */
async function send(value) {
  try {
    await producer.send({ topic, messages: [{ key: 'k', value }] })
    console.log('acked', value)
  } catch (error) {
    console.error(error)
    console.log('failed', value)
  }
}

/** @param {import('kafkajs').EachMessagePayload} payload */
async function eachMessage({ partition, message }) {
  uncommitted.set(partition, { topic, partition, offset: `${Number(message.offset) + 1}` })
  console.log(`got ${partition} ${message.offset}`)
}

/** @type {Record<string, (...args: string[]) => unknown>} */
const commands = {
  async producer(bootstrap, idempotent) {
    const settings = idempotent === 'true' ? { idempotent: true, maxInFlightRequests: 1 } : {}
    producer = connect(bootstrap).producer(settings)
    await producer.connect()
  },
  async send(millis, ...values) {
    const pending = []
    for (const value of values) {
      pending.push(send(value))
      await sleep(Number(millis))
    }
    await Promise.all(pending)
  },
  'close-producer': () => producer.disconnect(),
  async consumer(bootstrap, _kind, groupId, reset, offset) {
    uncommitted.clear()
    consumer = connect(bootstrap).consumer({ groupId, heartbeatInterval: 500, sessionTimeout: 6000, maxWaitTimeInMs: 100 })
    if (Number(offset) >= 0) consumer.on(consumer.events.GROUP_JOIN, () => commands.seek(offset))
    await consumer.connect()
    await consumer.subscribe({ topics: [topic], fromBeginning: reset === 'earliest' })
    await consumer.run({ autoCommit: false, eachMessage })
  },
  poll: () => sleep(100),
  async commit() {
    await consumer.commitOffsets([...uncommitted.values()])
    uncommitted.clear()
  },
  seek: (offset) => consumer.seek({ topic, partition: 0, offset }),
  'close-consumer': () => consumer.disconnect(),
}

/** Executes the commands on standard input, and exits. */
async function drive() {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [command, ...args] = line.split(' ')
    await commands[command](...args)
    console.log('done')
  }
  process.exit(0)
}

module.exports = { drive }
