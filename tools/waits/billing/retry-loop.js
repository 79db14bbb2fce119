// Bills orders with KafkaJS. The argument is correct or faulty.
//
// An order that fails goes to a retry topic. A second group returns it to the input 2 s later, and the third failure
// makes it a dead letter. The faulty form names a receipt after the offset of its order, which changes on that way.
const { setTimeout: sleep } = require('node:timers/promises')
const { Kafka, logLevel, Partitioners } = require('kafkajs')

const attempts = 3
const backOff = 2000
const faulty = process.argv[2] === 'faulty'

const kafka = new Kafka({ brokers: process.env.KAFKA_BOOTSTRAP_SERVERS.split(','), logLevel: logLevel.WARN })
const createPartitioner = Partitioners.DefaultPartitioner
const receipts = kafka.producer({ createPartitioner, retry: { retries: 0 } }) // the loop retries instead
const forwarder = kafka.producer({ createPartitioner })

// KafkaJS stops a consumer for good if its handler throws an error that is not retriable, such as a rejected write.
async function forward(topic, message) {
  for (;;) {
    try {
      return await forwarder.send({ topic, messages: [message] })
    } catch (error) {
      console.error(`cannot write to ${topic}: ${error}`)
      await sleep(200)
    }
  }
}

async function bill({ key, value, offset, headers }) {
  try {
    const order = JSON.parse(value)
    const receipt = { id: `receipt-${faulty ? offset : order.id}`, paid: order.amount }
    await receipts.send({ topic: 'receipts', messages: [{ key, value: JSON.stringify(receipt) }] })
  } catch (error) {
    const failures = Number(headers.failures ?? 0) + 1
    console.error(`attempt ${failures} for order ${key} failed: ${error}`)
    const topic = failures < attempts ? 'orders-retry' : 'dead-letters'
    await forward(topic, { key, value, headers: { failures: String(failures) } })
  }
}

async function retry({ key, value, headers }) {
  await sleep(backOff)
  await forward('orders', { key, value, headers })
}

async function consume(groupId, topic, handle) {
  const consumer = kafka.consumer({ groupId })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({ eachMessage: ({ message }) => handle(message) })
}

async function createRetryTopic() {
  const admin = kafka.admin()
  await admin.connect()
  await admin.createTopics({ topics: [{ topic: 'orders-retry' }], waitForLeaders: false })
  while (!(await admin.listTopics()).includes('orders-retry')) await sleep(100) // subscribe fails for an unknown topic
  await admin.disconnect()
}

async function main() {
  await createRetryTopic()
  await Promise.all([receipts.connect(), forwarder.connect()])
  await Promise.all([consume('billing', 'orders', bill), consume('billing-retry', 'orders-retry', retry)])
}

main()
