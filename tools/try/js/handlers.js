// Writes a receipt for each order. It handles the orders of a batch side by side, and retries each write.
// The writes end in their order unless one fails, so a crash alone loses nothing.
// With the argument "each", each handler commits its own offset, which can pass an order that is still being retried.
// With "batch", the batch is committed when all handlers are done.
const { Kafka, Partitioners, logLevel } = require('kafkajs')

const commitsEach = process.argv[2] === 'each'
const kafka = new Kafka({ brokers: process.env.KAFKA_BOOTSTRAP_SERVERS.split(','), logLevel: logLevel.ERROR })
const consumer = kafka.consumer({ groupId: 'payments' })
const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
const sleep = ms => new Promise(resolve => setTimeout(resolve, ms))

async function pay({ key, value }) {
  for (;;) {
    try {
      return await producer.send({ topic: 'receipts', messages: [{ key, value }] })
    } catch (error) {
      console.error(`retrying ${key}:`, error.message)
      await sleep(500)
    }
  }
}

async function handle({ batch: { topic, partition, messages } }) {
  const commit = order => consumer.commitOffsets([{ topic, partition, offset: String(Number(order.offset) + 1) }])
  await Promise.all(messages.map(async order => {
    await pay(order)
    if (commitsEach) await commit(order)
  }))
  if (!commitsEach && messages.length > 0) await commit(messages.at(-1))
}

async function main() {
  await producer.connect()
  await consumer.connect()
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  consumer.on(consumer.events.CRASH, () => process.exit(1))
  process.on('SIGTERM', () => consumer.disconnect().then(() => process.exit(0)))
  await consumer.run({ autoCommit: false, eachBatch: handle })
}

main().catch(error => {
  console.error(error)
  process.exit(1)
})
