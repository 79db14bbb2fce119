// Tests that pass with a note, for each test runner. test.sh looks for the notes in the runner's output.
const assert = require('node:assert/strict')
const { execFileSync } = require('node:child_process')
const oncelog = require('oncelog')

const PATH = `node_modules/.bin:${process.env.PATH}`

module.exports = ({ it }) => {
  it('waits without input', async () => {
    const kafka = await oncelog.start()
    await fetch(`${kafka.console}/api/reset`, { method: 'POST', body: '{"topic": "orders"} {"group": "billing", "topic": "orders"}' })
    await kafka.waitFor('billing', { topic: 'orders' })
  })
  it('misses a record after its last read', async () => {
    const kafka = await oncelog.start('--topic', 'orders')
    assert.deepEqual(await kafka.records('orders'), [])
    execFileSync('oncelog', ['produce', 'orders', '-b', kafka.bootstrap], { input: 'late\n', env: { PATH } })
  })
  it('kills a broker that has no work', async () => {
    const kafka = await oncelog.start()
    execFileSync('oncelog', ['topic', 'list', '-b', kafka.bootstrap], { env: { PATH } })
    await kafka.fault('kill node=1') // its note comes after the test
  })
}
