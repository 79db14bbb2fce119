// Two tests that use one broker at the same time. The explanation of the one that fails must say so.
const assert = require('node:assert/strict')
const oncelog = require('oncelog')

module.exports = ({ describe, it, before }) => describe('together', { concurrency: true, concurrent: true }, () => {
  let kafka
  before(async () => { kafka = await oncelog.start('--topic', 'orders') })
  it('fails', async () => assert.deepEqual(await kafka.records('orders', 2), []))
  it('passes', async () => {
    // kafka.fault refuses the concurrent tests of Vitest.
    await fetch(`${kafka.console}/api/faults`, { method: 'POST', body: '{"rule": "lose-response api=Produce topic=orders"}' })
    await fetch(`${kafka.console}/api/records`, { method: 'POST', body: '{"topic": "orders", "value": "a", "idempotent": false}' })
  })
})
