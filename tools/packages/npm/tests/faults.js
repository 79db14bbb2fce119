// Tests of faults on a broker that several tests share, for each test runner. Exactly the three tests named "fails ..." must fail.
const assert = require('node:assert/strict')
const { Kafka, logLevel } = require('kafkajs')
const oncelog = require('oncelog')

module.exports = ({ describe, it, beforeEach, before, after }) => describe('faults', () => {
  const reject = 'error api=Produce code=INVALID_RECORD times=all'
  let kafka
  before(async () => {
    kafka = await oncelog.start('--topic', 'orders')
    await assert.rejects(kafka.fault(reject), /ends with its test/)
  })
  after(() => kafka.stop())

  async function write() {
    const producer = new Kafka({ brokers: [kafka.bootstrap], logLevel: logLevel.NOTHING, retry: { retries: 0 } }).producer()
    await producer.connect()
    try {
      await producer.send({ topic: 'orders', messages: [{ value: 'one' }] })
    } finally {
      await producer.disconnect()
    }
  }

  it('has a fault', async () => {
    await kafka.fault(reject)
    await assert.rejects(write, { type: 'INVALID_RECORD' })
  })
  it('does not get the fault of the test before', write)
  it('fails with a misspelled topic', async () => {
    await kafka.fault('drop api=Produce topic=odrers')
    await write()
  })
  it('fails without waiting for its fault', () => { kafka.fault(reject) })
  it('does not get that failure', write)

  describe('from beforeEach', () => {
    beforeEach(() => kafka.fault(reject))
    it('has the fault', () => assert.rejects(write, { type: 'INVALID_RECORD' }))
    it('fails without a request', () => {})
  })
})
