// Concurrent tests with faults, for each test runner that has them. All must pass.
const assert = require('node:assert/strict')
const oncelog = require('oncelog')

const rule = 'lose-response api=Produce topic=orders'

async function duplicate(kafka) {
  await fetch(`${kafka.console}/api/records`, { method: 'POST', body: '{"topic": "orders", "value": "a", "idempotent": false}' })
  assert.equal((await kafka.records('orders', 2)).length, 2)
}

/** The runner must either end the rule with the test that has added it, or, if it `refuses`, refuse the rule. */
module.exports = ({ describe, it }, refuses) => {
  const concurrent = it.concurrent ?? it
  describe('at the same time', { concurrency: true }, () => {
    let signalAdded
    const added = new Promise(resolve => { signalAdded = resolve })
    concurrent('adds a fault', async () => {
      const kafka = await oncelog.start('--topic', 'orders')
      const adding = kafka.fault(rule).finally(signalAdded)
      await (refuses ? assert.rejects(adding, /which of its concurrent tests/) : adding.then(() => duplicate(kafka)))
      await kafka.stop()
    })
    concurrent('has no broker', () => added)
  })
  describe('alone', () => {
    concurrent('adds a fault', async () => {
      const kafka = await oncelog.start('--topic', 'orders')
      await kafka.fault(rule)
      await duplicate(kafka)
    })
  })
}
