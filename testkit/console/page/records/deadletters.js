// Recognizes dead letters, so that the page can send them back to the topic that they came from.
import { shown } from './readable.js'

// conventions lists, for each kind of dead letter, the header with the original topic, and the prefixes of the headers that it adds.
const conventions = [
  ['__dlq.errors.topic', '__dlq.errors.'], // share groups (KIP-1191)
  ['kafka_dlt-original-topic', 'kafka_dlt-'], // Spring for Apache Kafka
  ['kafka_original-topic', 'kafka_original-', 'kafka_exception-', 'retry_topic-'], // its retry topics
  ['x-original-topic', 'x-original-', 'x-exception-'], // Spring Cloud Stream
  ['__connect.errors.topic', '__connect.errors.'],
  ['__streams.errors.topic', '__streams.errors.'],
  ['dead-letter-topic', 'dead-letter-'], // Quarkus
]

const headerOf = (record, name) => record.headers?.find(header => header.key === name)?.value?.text

// originOf returns the topic that a record seems to come from, and what suggests it, or null. It prefers one of the existing topics.
// Only a header can name a topic that is missing.
export function originOf(record, topics) {
  const isOther = ({ topic }) => topic && topic !== record.topic
  const named = conventions.map(([name]) => ({ topic: headerOf(record, name), evidence: `its header ${name}` })).filter(isOther)
  const topic = record.topic.replace(/^(dlq|dlt)[._-]|[._-](dlq|dlt|dead[._-]?letters?)$/i, '')
  const all = [...named, { topic, evidence: 'the name of its topic' }].filter(isOther)
  return all.find(origin => topics.includes(origin.topic)) ?? (named[0] ? { ...named[0], isMissing: true } : null)
}

/**
 * originalOf returns the place of the original record that the headers of a dead letter name, or null.
 * @type {(record: object) => ?{ topic: string, partition: string, offset: string }}
 */
export function originalOf(record) {
  for (const [name] of conventions) {
    const parts = ['topic', 'partition', 'offset'].map(what => record.headers?.find(one => one.key === name.replace(/topic$/, what))?.value)
    const [topic, partition, offset] = parts.map(part => part && shown(part).format === 'text' ? shown(part).text : '')
    if (topic && /^\d{1,10}$/.test(partition) && /^\d{1,16}$/.test(offset)) return { topic, partition, offset }
  }
  return null
}

// describesFailure reports whether a header is one that a dead letter gets.
export const describesFailure = name => conventions.some(([, ...prefixes]) => prefixes.some(prefix => name.startsWith(prefix)))

// sourceOf returns the place of the original record if a share group's dead letter has no copy of it, or null.
export function sourceOf(record) {
  const [topic, partition, offset] = ['topic', 'partition', 'offset'].map(name => headerOf(record, `__dlq.errors.${name}`))
  return !record.key && !record.value && topic && partition && offset ? { topic, partition, offset } : null
}
