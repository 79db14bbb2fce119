// The cells with kafkajs, which reads only in groups.
'use strict'
process.env.KAFKAJS_NO_PARTITIONER_WARNING = '1' // each message names its partition
const fs = require('node:fs')
const { Kafka, logLevel } = require('kafkajs')
const { main, until, range } = require('./cells')
const { drive } = require('./driven')

const soon = { heartbeatInterval: 500, maxWaitTimeInMs: 100 }

// login is how clients log in: run sets it in the environment.
function login() {
  const { LOGIN: mechanism, LOGIN_USER: username, LOGIN_PASSWORD: password, LOGIN_TOKEN: value, LOGIN_CA: ca, LOGIN_CERTIFICATE: own } = process.env
  if (!mechanism) return {}
  if (mechanism === 'mTLS') return { ssl: { ca: [fs.readFileSync(ca)], cert: fs.readFileSync(own), key: fs.readFileSync(own) } }
  const sasl = mechanism === 'OAUTHBEARER' ? { oauthBearerProvider: async () => ({ value }) } : { username, password }
  return { ssl: { ca: [fs.readFileSync(ca)] }, sasl: { mechanism: mechanism.toLowerCase(), ...sasl } }
}

class Library {
  constructor(bootstrap) {
    const logCreator = () => ({ namespace, log: { timestamp, logger, stack, ...rest } }) =>
      process.stderr.write(`${namespace ?? 'kafkajs'} ${JSON.stringify(rest)}\n`)
    this.kafka = new Kafka({ ...login(), brokers: [bootstrap], clientId: 'interop', logLevel: logLevel.WARN, logCreator })
    this.admin = this.kafka.admin()
    this.readers = 0
  }

  async createTopic(topic, numPartitions) {
    await this.admin.createTopics({ topics: [{ topic, numPartitions, replicationFactor: 1 }], waitForLeaders: true })
  }

  async listTopics() {
    return this.admin.listTopics()
  }

  async highWatermarks(topic) {
    return offsets(await this.admin.fetchTopicOffsets(topic))
  }

  async committed(groupId, topic) {
    const [fetched] = await this.admin.fetchOffsets({ groupId, topics: [topic] })
    return offsets(fetched.partitions)
  }

  async read(topic, partitions, committedOnly, isLast) {
    const member = await this.member(`${topic}-read-${this.readers++}`, topic, { readUncommitted: !committedOnly })
    const records = []
    await until(async () => {
      records.push(...(await member.poll()))
      return records.filter(isLast).length === partitions
    })
    await member.close()
    return records
  }

  async producer(transactionalId) {
    const producer = this.kafka.producer({ idempotent: true, maxInFlightRequests: 1, transactionalId })
    await producer.connect()
    return new Producer(producer)
  }

  async member(groupId, topic, settings = {}) {
    const member = new Member(this.kafka.consumer({ groupId, ...soon, ...settings }), groupId, topic)
    await member.start()
    return member
  }

  async pattern(groupId, pattern) {
    return this.member(groupId, pattern)
  }
}

const offsets = list => Object.fromEntries(list.map(o => [o.partition, Number(o.offset)]))

// A Producer sends inside its transaction, if one is open.
class Producer {
  constructor(producer) {
    this.producer = producer
    this.transaction = null
  }

  async send(topic, messages) {
    await (this.transaction ?? this.producer).send({ topic, messages, acks: -1 })
  }

  async begin() {
    this.transaction = await this.producer.transaction()
  }

  async sendOffsets(ends, member) {
    const partitions = Object.entries(ends).map(([p, offset]) => ({ partition: Number(p), offset: `${offset}` }))
    await this.transaction.sendOffsets({ consumerGroupId: member.groupId, topics: [{ topic: member.topic, partitions }] })
  }

  async commit() {
    await this.transaction.commit()
    this.transaction = null
  }

  async abort() {
    await this.transaction.abort()
    this.transaction = null
  }

  async close() {
    await this.producer.disconnect()
  }
}

// A Member keeps what its consumer is given until it is polled.
class Member {
  constructor(consumer, groupId, topic) {
    Object.assign(this, { consumer, groupId, topic, received: [], next: {}, mine: [] })
  }

  async start() {
    const { GROUP_JOIN, REBALANCING, CRASH } = this.consumer.events
    this.consumer.on(CRASH, e => (this.crash = e.payload.restart ? null : e.payload.error))
    this.consumer.on(GROUP_JOIN, e => (this.mine = Object.values(e.payload.memberAssignment).flat()))
    this.consumer.on(REBALANCING, () => (this.mine = []))
    await this.consumer.connect()
    await this.consumer.subscribe({ topics: [this.topic], fromBeginning: true })
    await this.consumer.run({
      autoCommit: false,
      eachMessage: async ({ partition, message: { offset, key, value, headers } }) => {
        this.received.push({ partition, key, value, headers: { ...headers }, offset: Number(offset) })
      },
    })
  }

  assigned() {
    return this.mine.length
  }

  async poll() {
    await new Promise(resolve => setTimeout(resolve, 100))
    if (this.crash) throw this.crash
    const records = this.received
    this.received = []
    for (const r of records) this.next[r.partition] = r.offset + 1
    return records
  }

  async commit() {
    const ends = this.mine.map(partition => ({ topic: this.topic, partition, offset: `${this.next[partition]}` }))
    await this.consumer.commitOffsets(ends)
  }

  async close() {
    await this.consumer.disconnect()
  }
}

async function open(bootstrap) {
  const library = new Library(bootstrap)
  await library.admin.connect()
  return library
}

if (process.argv[2] === '--driven') drive()
else main(open)
