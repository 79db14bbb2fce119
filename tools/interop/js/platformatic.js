// The adapter of @platformatic/kafka.
'use strict'
const { Buffer } = require('node:buffer')
const kafka = require('@platformatic/kafka')
const { drive, login, receive } = require('./driven')

const options = (bootstrap) => ({ ...login(), clientId: 'platformatic', bootstrapBrokers: [bootstrap] }) // it has no default id

class Producer {
  open(settings) {
    const { bootstrap, idempotent, transactionalId, transactionMillis } = (this.settings = settings)
    this.client = new kafka.Producer({
      ...options(bootstrap),
      ...(transactionalId && { transactionalId, timeout: transactionMillis }), // it has no separate timeout for transactions
      ...(transactionalId && { producerId: -1n, producerEpoch: -1 }), // with the defaults, 0, it cannot take over a used id
      idempotent,
      acks: kafka.ProduceAcks.ALL,
      serializers: { headerKey: (key) => Buffer.from(key) },
    })
  }

  send(records) {
    const { topic, transactionalId } = this.settings
    const messages = records.map((record) => ({ ...record, topic, timestamp: record.timestamp && BigInt(record.timestamp) }))
    return (transactionalId ? this.transaction : this.client).send({ messages })
  }

  async begin() {
    this.transaction = undefined // if the call fails, there is nothing to abort
    this.transaction = await this.client.beginTransaction()
  }

  async sendOffsets(consumer, partitions) {
    await this.transaction.addConsumer(consumer.client)
    for (const { partition, offset } of partitions) {
      // The first delivery is the one that the program has processed, and it has the generation of that time.
      await this.transaction.addOffset(consumer.messages.find((m) => m.partition === partition && m.offset + 1n === BigInt(offset)))
    }
  }

  close = () => this.client.close()
}

class Consumer {
  messages = [] // since the last commit

  open(settings) {
    const { READ_COMMITTED, READ_UNCOMMITTED } = kafka.FetchIsolationLevels
    this.client = new kafka.Consumer({
      ...options(settings.bootstrap),
      ...(settings.kind === 'consumer'
        ? { groupProtocol: 'consumer' }
        : { sessionTimeout: settings.sessionMillis, heartbeatInterval: 500 }),
      ...(settings.safest && { retries: 100 }),
      groupId: settings.groupId,
    })
    this.client.on('error', (error) => (this.failure = error))
    const start = settings.offset
      ? { mode: 'manual', offsets: [{ topic: settings.input, partition: 0, offset: BigInt(settings.offset) }] }
      : { mode: 'committed', fallbackMode: settings.reset }
    this.stream = this.client.consume({
      ...start,
      ...(settings.fetchBytes && { maxBytesPerPartition: settings.fetchBytes }),
      topics: [settings.input],
      maxWaitTime: 100,
      autocommit: settings.commits === 'auto',
      isolationLevel: settings.uncommitted ? READ_UNCOMMITTED : READ_COMMITTED,
    })
    this.reading = this.read().catch((error) => (this.failure = error))
  }

  async read() {
    for await (const message of await this.stream) {
      await receive(message.partition, message, [...message.headers])
      this.messages.push(message)
    }
  }

  assigned = () => (this.client.assignments ?? []).flatMap(({ partitions }) => partitions).length
  pause = async () => (await this.stream).pause()
  resume = async () => (await this.stream).resume()

  async commit() {
    const newest = new Map(this.messages.splice(0).map((message) => [message.partition, message]))
    for (const message of newest.values()) await message.commit()
  }

  async close() {
    await (await this.stream).close()
    await this.reading
    await this.client.close()
  }
}

class Admin {
  open = (bootstrap) => (this.client = new kafka.Admin(options(bootstrap)))
  createTopic = (topic, partitions) => this.client.createTopics({ topics: [topic], partitions, replicas: 1 })
  topics = () => this.client.listTopics()
  close = () => this.client.close()

  async endOffset(name, partitionIndex) {
    const partitions = [{ partitionIndex, timestamp: kafka.ListOffsetTimestamps.LATEST }]
    const [listed] = await this.client.listOffsets({ topics: [{ name, partitions }] })
    return listed.partitions[0].offset
  }

  async groupOffset(name, partition, groupId) {
    const [listed] = await this.client.listConsumerGroupOffsets({
      groups: [{ groupId, topics: [{ name, partitionIndexes: [partition] }] }],
    })
    return listed.topics[0].partitions[0].committedOffset
  }
}

drive({ Producer, Consumer, Admin, isReported: (error) => error.code?.startsWith('PLT_KFK') })
