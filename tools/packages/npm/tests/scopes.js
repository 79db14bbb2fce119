// Tests on a shared broker that end in each way, for each test runner. Exactly those whose names begin with "fails" must fail.
const assert = require('node:assert/strict')
const { writeFileSync } = require('node:fs')
const oncelog = require('oncelog')
const { alive, run } = require('./family')

/** `brief` defines a test with a timeout in milliseconds. */
module.exports = ({ describe, it, before, after, beforeEach, afterEach }, brief) => describe('services', () => {
  let kafka
  const ended = []
  const assertEnded = () => assert.deepEqual(alive(ended), [])
  const start = async () => { ended.push(...await run(kafka)) }
  before(async () => { kafka = await oncelog.start('--topic', 'orders', '--set', 'oncelog.idle.quiet.ms=100') })
  after(() => kafka.stop())

  describe('of a test', () => {
    it('passes_with_a_service', start)
    it('passes_after_a_pass', assertEnded)
    it('fails_with_a_service', () => start().then(() => assert.fail('on purpose')))
    it('passes_after_a_failure', assertEnded)
    it('fails_without_await', () => { kafka.eachFault(() => {}, () => {}).catch(() => {}) })
  })
  describe('of a suite', () => {
    before(start)
    describe('with an inner suite', () => { it('passes_in_it', () => assert.ok(alive(ended).length >= 3)) })
    describe('with another', () => { it('passes_in_that', () => assert.ok(alive(ended).length >= 3)) })
  })
  describe('after a suite', () => { it('passes_after_a_suite', assertEnded) })

  describe('with a timeout', () => {
    const resumed = Promise.withResolvers()
    let loop
    describe('in a callback', () => {
      beforeEach(async () => {
        await start()
        await kafka.run('node', 'service.mjs') // it joins a group, for which the first round waits
        await kafka.waitUntilIdle()
      })
      brief('fails_by_its_timeout', 1500, function () {
        loop = kafka.eachFault(async () => {
          this?.timeout?.(100) // Mocha then goes on in the asynchronous context of this callback
          await resumed.promise
          await kafka.send('late', 'a')
        }, () => kafka.send('late', 'b'))
        return loop
      })
    })
    describe('and then', () => {
      it('passes_after_a_timeout', async () => {
        assertEnded()
        await kafka.send('orders', 'only the requests of the loop are refused')
        resumed.resolve()
        await assert.rejects(loop, /the test has ended before eachFault/)
        await assert.rejects(kafka.records('late'), /does not exist/)
      })
    })
  })
  describe('with a reset in the teardown', () => {
    const counts = []
    afterEach(async () => {
      counts.push(alive(ended).length)
      await kafka.reset()
      counts.push(alive(ended).length)
    })
    it('passes_with_a_reset', () => start().then(() => kafka.reset()))
    it('passes_after_a_reset', () => {
      assert.deepEqual(counts.map(Boolean), [true, false])
      writeFileSync('scopes.done', '')
    })
  })
})
