// Writes a receipt for each order, and then commits the order. An order that comes again gets the same receipt.
import { Kafka } from 'kafkajs'

const kafka = new Kafka({ brokers: process.env.KAFKA_BOOTSTRAP_SERVERS.split(',') })
const producer = kafka.producer()
const orders = kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 500 })
orders.on(orders.events.CRASH, () => process.exit(1)) // after some errors, KafkaJS would stop consuming for good
await Promise.all([producer.connect(), orders.connect()])
await orders.subscribe({ topic: 'orders', fromBeginning: true })
await orders.run({
  async eachMessage({ message }) {
    const { id } = JSON.parse(message.value)
    await producer.send({ topic: 'receipts', messages: [{ key: message.key, value: `receipt-${id}` }] })
  }
})
