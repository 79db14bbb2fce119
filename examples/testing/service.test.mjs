import assert from 'node:assert/strict'
import test from 'node:test'
import * as oncelog from 'oncelog'

test('each order gets one receipt', async () => {
  await using kafka = await oncelog.start('--topic', 'orders', '--topic', 'receipts')
  await kafka.run('node', 'service.mjs')

  const send = n => kafka.send('orders', { key: String(n), value: { id: n } })
  async function check(n) {
    const receipts = new Set((await kafka.records('receipts')).map(receipt => String(receipt.value)))
    assert.deepEqual([...receipts], Array.from({ length: n + 1 }, (_, id) => `receipt-${id}`))
  }
  await kafka.eachFault(send, check)
})
