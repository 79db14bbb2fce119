// Tests whose hooks are methods of a broker, so that these get the arguments of the test runner. All must pass.
const assert = require('node:assert/strict')

module.exports = ({ describe, it, before, beforeEach, afterEach, after }, kafka) => describe('methods as hooks', () => {
  before(kafka.reset)
  beforeEach(kafka.clear)
  afterEach(kafka.endFaults)
  after(kafka.stop)

  for (const name of ['first', 'second']) {
    it(`has only the record of the ${name} test`, async () => {
      await kafka.send('orders', name)
      assert.equal((await kafka.records('orders')).length, 1)
    })
  }
})
