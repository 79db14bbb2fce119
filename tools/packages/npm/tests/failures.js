// Tests that fail, for each test runner. test.sh counts the explanations in the runner's output.
const assert = require('node:assert/strict')
const { Kafka, logLevel } = require('kafkajs')
const oncelog = require('oncelog')

async function duplicate(kafka, topic) {
  await kafka.fault(`lose-response api=Produce topic=${topic}`)
  const producer = new Kafka({ brokers: [kafka.bootstrap], logLevel: logLevel.NOTHING, retry: { initialRetryTime: 10 } }).producer()
  await producer.connect()
  await producer.send({ topic, messages: [{ value: 'one' }] })
  await producer.disconnect()
  return (await kafka.records(topic)).length
}

module.exports = ({ describe, it, afterEach, before, after }) => describe('failures', () => {
  let shared, own
  before(async () => { shared = await oncelog.start() })
  after(() => shared.stop())
  afterEach(() => own?.stop())

  it('passes with a problem', async () => assert.equal(await duplicate(shared, 'earlier'), 2))
  it('fails on a shared broker', async () => assert.equal(await duplicate(shared, 'shared'), 1))
  describe('with a reset after each test', () => {
    afterEach(async () => {
      await shared.reset()
      await shared.send('reset', 'the next input')
    })
    it('fails before the reset', async () => assert.equal(await duplicate(shared, 'reset'), 1))
  })
  describe('with a clear after each test', () => {
    afterEach(() => shared.clear())
    it('fails before the clear', async () => assert.equal(await duplicate(shared, 'clear'), 1))
  })
  it('fails without a broker', () => assert.fail('unrelated'))
  it('fails on a broker that a hook stops', async () => {
    own = await oncelog.start()
    assert.equal(await duplicate(own, 'own'), 1)
  })
  it('fails on a dead broker', async () => {
    process.kill((await oncelog.start()).pid, 'SIGKILL')
    assert.fail('its own failure')
  })
  it('fails after it has stopped its broker', async () => {
    await (await oncelog.start()).stop()
    assert.fail('too late')
  })
})
