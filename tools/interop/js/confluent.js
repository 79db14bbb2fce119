// The adapter of @confluentinc/kafka-javascript, with its promisified API and the properties of librdkafka.
'use strict'
const { ErrorCodes, Kafka } = require('@confluentinc/kafka-javascript').KafkaJS
const { drive, login } = require('./driven')
const api = require('./kafkajs-api')

// The default logger writes to standard output.
const ignore = () => {}
const warn = (message) => console.error(message.split('\n')[0]) // without the stack
const logger = { error: warn, warn, info: ignore, debug: ignore, setLogLevel: ignore, namespace: () => logger }

const defined = (config) => Object.fromEntries(Object.entries(config).filter(([, value]) => value !== undefined))

function config(bootstrap, properties, logError = warn) {
  const { tls, sasl } = login()
  return defined({
    kafkaJS: { brokers: [bootstrap], logger: { ...logger, error: logError } },
    'security.protocol': tls && (sasl ? 'sasl_ssl' : 'ssl'),
    'ssl.ca.pem': tls?.ca,
    'ssl.certificate.pem': tls?.cert,
    'ssl.key.pem': tls?.key,
    'sasl.mechanism': sasl?.mechanism,
    'sasl.username': sasl?.username,
    'sasl.password': sasl?.password,
    ...(sasl?.token && { 'enable.sasl.oauthbearer.unsecure.jwt': true, 'sasl.oauthbearer.config': `principal=${process.env.LOGIN_USER}` }),
    ...properties,
  })
}

class Producer extends api.Producer {
  open(settings) {
    const properties = {
      'enable.idempotence': settings.idempotent,
      'transactional.id': settings.transactionalId,
      'transaction.timeout.ms': settings.transactionMillis,
      'socket.timeout.ms': settings.transactionalId && Math.min(settings.transactionMillis, 30000), // it must not exceed the former
      'max.in.flight': settings.oneInFlight && 1,
      retries: settings.safest && 2 ** 31 - 1, // librdkafka's default, which the block kafkaJS lowers to 5
      'retry.backoff.max.ms': settings.safest && 1000, // that block raises both limits to 30 s
      'reconnect.backoff.max.ms': settings.safest && 1000,
    }
    return this.connect(new Kafka().producer(config(settings.bootstrap, properties)), settings)
  }
}

class Consumer extends api.Consumer {
  async open(settings) {
    const properties = {
      'group.id': settings.groupId,
      'auto.offset.reset': settings.reset,
      'enable.auto.commit': settings.commits === 'auto',
      'isolation.level': settings.uncommitted ? 'read_uncommitted' : 'read_committed',
      'fetch.wait.max.ms': 100,
      'max.partition.fetch.bytes': settings.fetchBytes,
      rebalance_cb: settings.fetchOnAssign && this.fetchOnAssign,
      ...(settings.kind === 'consumer'
        ? { 'group.protocol': 'consumer' }
        : { 'heartbeat.interval.ms': 500, 'session.timeout.ms': settings.sessionMillis }),
    }
    await this.connect(new Kafka().consumer(config(settings.bootstrap, properties, this.logError)), settings)
    await this.client.subscribe({ topics: this.topics() })
    if (settings.offset) this.seek(settings.offset)
    await this.client.run({ eachMessage: this.handle })
  }

  // The library assigns the partitions that the callback returns. Its assign takes offsets only as numbers.
  fetchOnAssign = async (event, partitions) => {
    if (event.code !== ErrorCodes.ERR__ASSIGN_PARTITIONS || partitions.length === 0) return undefined
    const committed = await this.client.committed(partitions)
    return committed.map(({ topic, partition, offset }) => ({ topic, partition, ...(offset && { offset: Number(offset) }) }))
  }

  // The library reports the errors of a running consumer only to its logger.
  logError = (message) => {
    warn(message)
    if (this.settings?.safest && message.includes('error while consuming')) this.failure = new Error(message.split('\n')[0])
  }

  handle = async (payload) => {
    await this.eachMessage(payload)
    if (this.settings.inHandler) await new Promise((resolve) => (this.leaveHandler = resolve))
  }

  close = () => {
    this.settings.inHandler = false
    this.leaveHandler?.()
    return this.client.disconnect()
  }

  assigned = () => this.client.assignment().length
  identity = () => ({ consumer: this.client })
}

class Admin extends api.Admin {
  open = (bootstrap) => this.connect(new Kafka().admin(config(bootstrap)))
}

drive({ Producer, Consumer, Admin, isReported: (error) => Number.isInteger(error.code) })
