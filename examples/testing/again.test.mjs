// Moves the clock behind the retention, and starts again from the same orders.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import test from 'node:test'
import * as oncelog from 'oncelog'

test('bills the same orders again', async () => {
  const kafka = await oncelog.start()
  for (let run = 0; run < 2; run++) {
    await kafka.reset({ fixture: 'shop.jsonl' })
    const service = spawn('node', ['billing.mjs', kafka.bootstrap], { stdio: 'inherit' })
    try {
      await kafka.waitUntilIdle()
    } finally {
      service.kill()
      await once(service, 'exit')
    }
    const receipts = await kafka.records('receipts')
    assert.deepEqual(receipts.map(receipt => String(receipt.value)), ['paid order 1', 'paid order 2'])
    await kafka.clock('8d')
    assert.deepEqual(await kafka.records('orders'), [])
  }
})
