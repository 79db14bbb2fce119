// Executes the commands that ../internal/driver describes, with the adapter of a JavaScript library.
'use strict'
const { Buffer } = require('node:buffer')
const { readFileSync } = require('node:fs')
const readline = require('node:readline')
const { setTimeout: sleep } = require('node:timers/promises')

/** @typedef {{partition: number, timestamp?: string, key: ?Buffer, value: ?Buffer, headers?: Record<string, Buffer>}} Message */

let library, settings, producer, consumer, admin

/** Returns the login of the environment: the options of node:tls, and the SASL credentials. Each can be undefined. */
function login() {
  const { LOGIN: mechanism, LOGIN_USER: username, LOGIN_PASSWORD: password, LOGIN_TOKEN: token } = process.env
  if (!mechanism) return {}
  const tls = { ca: readFileSync(process.env.LOGIN_CA, 'utf8') }
  if (mechanism === 'OAUTHBEARER') return { tls, sasl: { mechanism, token } }
  if (mechanism !== 'mTLS') return { tls, sasl: { mechanism, username, password } }
  const own = readFileSync(process.env.LOGIN_CERTIFICATE, 'utf8')
  return { tls: { ...tls, cert: own, key: own } }
}

/** @returns {Message} */
function parseRecord(word) {
  const [partition, timestamp, ...fields] = word.split(',')
  const [key, value, ...rest] = fields.map((field) => (field === '-' ? null : Buffer.from(field, 'hex')))
  const headers = {}
  while (rest.length > 0) headers[rest.shift()] = rest.shift()
  return { partition: Number(partition), timestamp, key, value, headers }
}

/** @returns {Message} */
function parseValue(word) {
  return { partition: word.charCodeAt(word.length - 1) % settings.partitions, key: Buffer.from('k'), value: Buffer.from(word) }
}

/** Processes a received record. The headers are pairs of a key and a value. */
async function receive(partition, { offset, timestamp, key, value }, headers) {
  if (settings.oneByOne) await sleep(200)
  const fields = [key, value, ...headers.flat()].map((field) => (field == null ? '-' : Buffer.from(field).toString('hex')))
  console.log(`got ${partition} ${offset}` + (settings.contents ? ` 0 ${timestamp},${fields}` : ''))
}

/** Returns the message of an error, followed by those of its causes. */
function describe(error) {
  const causes = [error.cause, ...(error.errors ?? [])].filter((cause) => cause instanceof Error)
  return [error.message, ...new Set(causes.map(describe))].join(' ')
}

/** Sends the words in one call of the library. */
async function send(words, parse) {
  let result = 'acked'
  try {
    await producer.send(words.map(parse))
  } catch (error) {
    console.error(describe(error))
    result = 'failed'
  }
  for (const word of words) console.log(result, word)
}

const print = (results) => console.log(['result', ...results].join(' '))

/** @type {Record<string, (...args: string[]) => unknown>} */
const commands = {
  settings: (text) => (settings = JSON.parse(text)),
  producer: (bootstrap, idempotent) =>
    (producer = new library.Producer()).open({ ...settings, bootstrap, idempotent: idempotent === 'true' }),
  async send(millis, ...values) {
    if (settings.transactionalId) return send(values, parseValue)
    const pending = []
    for (const value of values) {
      pending.push(send([value], parseValue))
      await sleep(Number(millis))
    }
    await Promise.all(pending)
  },
  'send-records': (...records) => send(records, parseRecord),
  write(value) {
    const writer = producer
    const sending = writer.send([parseValue(value)])
    writer.pending = (writer.pending ?? 0) + 1
    sending.catch((error) => console.error(describe(error))).finally(() => writer.pending--)
  },
  pending: () => print([producer.pending ?? 0]),
  begin: () => producer.begin(),
  async 'send-offset'(...offsets) {
    const partitions = offsets.map((offset, partition) => ({ partition, offset })).filter(({ offset }) => offset !== '-1')
    if (partitions.length > 0) await producer.sendOffsets(consumer, partitions)
  },
  async 'commit-transaction'(...offsets) {
    await commands['send-offset'](...offsets)
    await producer.transaction.commit()
  },
  abort: () => producer.transaction?.abort(),
  'close-producer': () => producer.close(),
  consumer(bootstrap, kind, groupId, reset, offset) {
    consumer = new library.Consumer()
    return consumer.open({ ...settings, bootstrap, kind, groupId, reset, offset: offset === '-1' ? undefined : offset })
  },
  async poll() {
    consumer.leaveHandler?.()
    await sleep(100)
    if (consumer.failure) throw consumer.failure
  },
  assigned: () => print([consumer.assigned()]),
  commit: () => consumer.commit(),
  seek: (...offsets) => offsets.forEach((offset, partition) => consumer.seek(offset, partition)),
  pause: () => consumer.pause(),
  resume: () => consumer.resume(),
  'close-consumer': () => consumer.close(),
  admin: (bootstrap) => (admin = new library.Admin()).open(bootstrap),
  'create-topic': (topic, partitions) => admin.createTopic(topic, Number(partitions)),
  topics: async () => print(await admin.topics()),
  'end-offset': async (topic, partition) => print([await admin.endOffset(topic, Number(partition))]),
  'group-offset': async (topic, partition, group) => print([(await admin.groupOffset(topic, Number(partition), group)) ?? -1]),
  'close-admin': () => admin.close(),
}

/**
 * Executes the commands on standard input, and exits.
 * @param {{Producer: Function, Consumer: Function, Admin: Function, isReported: (error: Error) => boolean}} adapter
 */
async function drive(adapter) {
  library = adapter
  require('node:module').flushCompileCache() // otherwise only an exit writes it, and the harness kills its programs
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [command, ...args] = line.split(' ')
    try {
      await commands[command](...args)
    } catch (error) {
      if (error !== consumer?.failure && !library.isReported(error)) throw error
      console.log('error', JSON.stringify(describe(error)))
    }
    console.log('done')
  }
  process.exit(0)
}

module.exports = { drive, login, receive }
