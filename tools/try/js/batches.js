// Writes a receipt for each order, one batch of orders after the other.
const { Kafka, Partitioners, logLevel } = require('kafkajs')

const kafka = new Kafka({
  clientId: 'payments',
  brokers: process.env.KAFKA_BOOTSTRAP_SERVERS.split(','),
  logLevel: logLevel.WARN
})
const consumer = kafka.consumer({ groupId: 'payments', heartbeatInterval: 500 })
const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1, createPartitioner: Partitioners.DefaultPartitioner })

async function pay(order) {
  await new Promise(resolve => setTimeout(resolve, 50)) // the bank takes its time
  await producer.send({ topic: 'receipts', messages: [{ key: order.key, value: `paid ${order.value}` }] })
}

async function main() {
  await producer.connect()
  await consumer.connect()
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({
    eachBatch: async ({ batch, resolveOffset, heartbeat }) => {
      for (const order of batch.messages) {
        await pay(order)
        resolveOffset(order.offset)
        try {
          await heartbeat()
        } catch (error) {
          console.error(`leaving the batch of partition ${batch.partition}:`, error.message)
          return
        }
      }
    }
  })
}

main().catch(error => {
  console.error(error)
  process.exit(1)
})
