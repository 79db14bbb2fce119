// Stores each order in the SQLite file that DATABASE names. Then it commits the order.
import { DatabaseSync } from 'node:sqlite'
import { Kafka } from 'kafkajs'

const database = new DatabaseSync(process.env.DATABASE, { timeout: 5000 })
database.exec('create table if not exists orders (id integer primary key)')
const kafka = new Kafka({ brokers: process.env.KAFKA_BOOTSTRAP_SERVERS.split(',') })
const orders = kafka.consumer({ groupId: 'sink', maxWaitTimeInMs: 500 })
await orders.connect()
await orders.subscribe({ topic: 'orders', fromBeginning: true })
await orders.run({
  async eachMessage({ message }) {
    database.prepare('insert or ignore into orders values (?)').run(JSON.parse(message.value).id)
  }
})
