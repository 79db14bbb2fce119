// The calls that KafkaJS and @confluentinc/kafka-javascript have in common. The method open of each adapter calls connect.
'use strict'
const { receive } = require('./driven')

class Client {
  connect(client, settings) {
    Object.assign(this, { client, settings })
    return client.connect()
  }

  close = () => this.client.disconnect()
}

class Producer extends Client {
  send(messages) {
    const sender = this.settings.transactionalId ? this.transaction : this.client
    return sender.send({ topic: this.settings.topic, messages, ...this.sendOptions })
  }

  async begin() {
    this.transaction = undefined // if the call fails, there is nothing to abort
    this.transaction = await this.client.transaction()
  }

  sendOffsets(consumer, partitions) {
    return this.transaction.sendOffsets({ ...consumer.identity(), topics: [{ topic: consumer.settings.input, partitions }] })
  }
}

class Consumer extends Client {
  uncommitted = new Map()

  topics() {
    const { input } = this.settings
    return [input.startsWith('^') ? new RegExp(input) : input]
  }

  eachMessage = async ({ topic, partition, message }) => {
    await receive(partition, message, Object.entries(message.headers ?? {}))
    this.uncommitted.set(partition, { topic, partition, offset: `${Number(message.offset) + 1}` })
  }

  async commit() {
    const offsets = [...this.uncommitted.values()]
    if (offsets.length > 0) await this.client.commitOffsets(offsets)
    for (const committed of offsets) {
      if (this.uncommitted.get(committed.partition) === committed) this.uncommitted.delete(committed.partition)
    }
  }

  seek = (offset, partition = 0) => this.client.seek({ topic: this.settings.input, partition, offset })
  pause = () => this.client.pause([{ topic: this.settings.input }])
  resume = () => this.client.resume([{ topic: this.settings.input }])
}

const offsetOf = (listed, partition) => listed.find((entry) => entry.partition === partition)?.offset

class Admin extends Client {
  createTopic = (topic, numPartitions) => this.client.createTopics({ topics: [{ topic, numPartitions, replicationFactor: 1 }] })
  topics = () => this.client.listTopics()
  endOffset = async (topic, partition) => offsetOf(await this.client.fetchTopicOffsets(topic), partition)

  async groupOffset(topic, partition, groupId) {
    const [fetched] = await this.client.fetchOffsets({ groupId, topics: [topic] })
    return offsetOf(fetched?.partitions ?? [], partition)
  }
}

module.exports = { Producer, Consumer, Admin }
