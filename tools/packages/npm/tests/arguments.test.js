// Tests that the installed package ignores no argument.
const assert = require('node:assert/strict')
const { rmSync, truncateSync, writeFileSync } = require('node:fs')
const { test } = require('node:test')
const oncelog = require('oncelog')

test('an argument that a method cannot use is an error, and the call has no effect', async t => {
  const kafka = await oncelog.start()
  t.after(kafka.stop)
  await kafka.send('orders', 'a')
  const calls = [
    ['reset', 'shop.jsonl'], ['reset', new URL('file:///shop.jsonl')], ['reset', { fixtures: 'shop.jsonl' }],
    ['clear', 'orders'], ['clear', ['orders']], ['clear', { topic: 'orders' }],
    ['waitFor', 'billing', { members: 0, topics: ['orders'] }], ['waitFor', 'billing', { members: 0 }, { timeout: 100 }],
    ['waitFor', 'billing', { topic: ['orders', 'receipts'] }], ['waitFor', 'billing', { topic: /orders/ }],
    ['waitFor', 'billing', 'orders'], ['waitFor', { groupId: 'billing' }, { members: 0 }], ['waitForTransaction', 'billing', 100],
    ['records', 'orders', 1, 100], ['records', 'orders', { timeout: 100 }], ['records', 'orders', 1, { timeoutMs: 100 }],
    ['records', { topic: 'orders' }], ['records', null], ['waitForHit', 'drop', 100],
    ['fault', 'drop', 'topic=orders'], ['fault', 'drop', { times: 2 }], ['endFaults', 'drop'], ['clock', '1h', '30m'], ['problems', 1],
    ['run'], ['run', ['node', 'a.js']], ['run', 'node', ['a.js']], ['run', 'node', { dir: '.' }], ['run', 'node', { cwd: '.' }, 'a.js'],
    ['run', 'node', undefined, 'a.js'], ['run', 'node', { env: { DATABASE: undefined } }], ['run', 'node', { env: ['A=b'] }],
    ['eachFault', () => {}], ['eachFault', () => {}, function* () {}], ['eachFault', async function* () {}, () => {}],
    ['eachFault', () => {}, Promise.resolve()], ['eachFault', () => {}, () => {}, ['redeliver orders']],
    ['eachFault', () => {}, () => {}, { skip: [/crash/] }], ['eachFault', () => {}, () => {}, { only: 'redeliver orders' }]
  ]
  for (const [method, ...given] of calls) {
    await assert.rejects(kafka[method](...given), { name: 'TypeError', message: new RegExp(`^${method} cannot use .*: write ${method}`, 's') })
  }
  const fields = [
    { value: Promise.resolve('b') }, { value: new ArrayBuffer(1) }, { value: new Map([['id', 1]]) }, { key: NaN }, { partition: NaN },
    { timestamp: new Date('soon') }, { headers: new Map([['trace', '1']]) }, { headers: [['trace', '1']] }
  ]
  for (const field of fields) {
    await assert.rejects(kafka.send('orders', { value: 'b', ...field }), { name: 'TypeError', message: new RegExp(Object.keys(field)[0]) })
  }
  assert.equal((await kafka.records('orders')).length, 1)
})

test('a method can be a callback', async t => {
  const kafka = await oncelog.start('--brokers', 1)
  await Promise.all(['drop api=Produce topic=odrers'].map(kafka.fault))
  await assert.rejects(kafka.endFaults(t), /never happened/)
  await kafka.stop(t)
})

test('a huge fixture is refused', async t => {
  const kafka = await oncelog.start()
  t.after(kafka.stop)
  writeFileSync('huge.jsonl', '')
  t.after(() => rmSync('huge.jsonl'))
  truncateSync('huge.jsonl', 5 * 2 ** 30)
  for (const fixture of ['huge.jsonl', '/dev/zero']) {
    await assert.rejects(kafka.reset({ fixture }), { message: new RegExp(`^${fixture}: a fixture can have at most 64 MB`) })
  }
})
