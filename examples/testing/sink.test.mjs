import assert from 'node:assert/strict'
import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { DatabaseSync } from 'node:sqlite'
import test from 'node:test'
import * as oncelog from 'oncelog'

test('each order gets one row', async () => {
  await using directory = await mkdtempDisposable(`${tmpdir()}/sink-`)
  await using kafka = await oncelog.start('--topic', 'orders')
  const file = `${directory.path}/orders.db`
  await kafka.run('node', 'sink.mjs', { env: { DATABASE: file } })

  const send = n => kafka.send('orders', { value: { id: n } })
  function check(n) {
    using database = new DatabaseSync(file)
    const ids = database.prepare('select id from orders order by id').all().map(row => row.id)
    assert.deepEqual(ids, Array.from({ length: n + 1 }, (_, id) => id))
  }
  await kafka.eachFault(send, check)
})
