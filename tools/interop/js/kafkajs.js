// The adapter of KafkaJS.
'use strict'
process.env.KAFKAJS_NO_PARTITIONER_WARNING = '1' // each message names its partition
const { Kafka, KafkaJSError, logLevel } = require('kafkajs')
const { drive, login } = require('./driven')
const api = require('./kafkajs-api')

function warn({ namespace, log }) {
  console.error(namespace ?? 'kafkajs', JSON.stringify({ ...log, timestamp: undefined, logger: undefined, stack: undefined }))
}

/** Returns the options, unless the library keeps its defaults. */
const tuned = (settings, options) => (settings.defaults ? {} : options)

function kafka(settings) {
  const { tls: ssl, sasl } = login()
  if (sasl?.token) sasl.oauthBearerProvider = async () => ({ value: sasl.token })
  const timeout = tuned(settings, { connectionTimeout: 10000 })
  return new Kafka({ ssl, sasl, brokers: [settings.bootstrap], ...timeout, logLevel: logLevel.WARN, logCreator: () => warn })
}

function overrides({ options = '' }) {
  return Object.fromEntries([...options.matchAll(/([^;=]+)=([^;]*)/g)].map(([, name, value]) => [name, JSON.parse(value)]))
}

class Producer extends api.Producer {
  open(settings) {
    const { acks, retries = Number.MAX_SAFE_INTEGER, ...others } = overrides(settings)
    this.sendOptions = { acks }
    const producer = kafka(settings).producer({
      ...(settings.idempotent && { idempotent: true, maxInFlightRequests: 1 }),
      // The docs require unlimited retries and call them the default of an idempotent producer, but that default is 5.
      retry: settings.safest ? { retries } : undefined,
      transactionalId: settings.transactionalId,
      ...tuned(settings, { transactionTimeout: settings.transactionMillis }),
      ...others,
    })
    return this.connect(producer, settings)
  }
}

class Consumer extends api.Consumer {
  assignment = {}

  async open(settings) {
    const consumer = kafka(settings).consumer({
      groupId: settings.groupId,
      ...tuned(settings, { heartbeatInterval: 500, sessionTimeout: settings.sessionMillis, maxWaitTimeInMs: 100 }),
      readUncommitted: settings.uncommitted,
      maxBytesPerPartition: settings.fetchBytes,
    })
    consumer.on(consumer.events.REBALANCING, () => (this.assignment = {}))
    consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
      this.assignment = payload.memberAssignment
      if (settings.offset) this.seek(settings.offset)
    })
    consumer.on(consumer.events.CRASH, ({ payload }) => {
      if (settings.safest || !payload.restart) this.failure = payload.error // a restart delivers uncommitted records again
    })
    await this.connect(consumer, settings)
    await consumer.subscribe({ topics: this.topics(), fromBeginning: settings.reset === 'earliest', ...overrides(settings) })
    await consumer.run({ autoCommit: settings.commits === 'auto', eachMessage: this.eachMessage })
  }

  assigned = () => Object.values(this.assignment).flat().length
  identity = () => ({ consumerGroupId: this.settings.groupId })
}

class Admin extends api.Admin {
  open = (bootstrap) => this.connect(kafka({ bootstrap }).admin())
}

drive({ Producer, Consumer, Admin, isReported: (error) => error instanceof KafkaJSError })
