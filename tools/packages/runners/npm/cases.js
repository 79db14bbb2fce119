// The tests for each row of ../table.txt. A set-up that starts the broker itself puts it into the global "started".
const assert = require('node:assert/strict')
const { appendFileSync } = require('node:fs')

const rule = 'error api=Produce topic=orders code=INVALID_RECORD times=all'
let kafka

/** Writes a record as a client, and reports whether the broker has stored it. */
async function stores() {
  const response = await fetch(`${kafka.console}/api/records`, { method: 'POST', body: '{"topic": "orders", "value": "a"}' })
  return !(await response.text()).includes('INVALID_RECORD')
}

async function meet() {
  assert.equal(await stores(), false)
}

/** Takes the runner's functions. It imports the package late, unless the set-up has done so. */
module.exports = ({ describe, it, before, after, beforeEach, afterEach }) => describe('a test', () => {
  let storedInSetup
  before(async () => {
    kafka = globalThis.started ?? await require('oncelog').start('--topic', 'orders')
    await assert.rejects(kafka.fault(rule), /a fault ends with/)
  })
  after(() => kafka.stop())
  beforeEach(async () => { storedInSetup = await stores() })
  afterEach(async () => {
    const stored = await stores()
    await assert.rejects(kafka.fault(rule), /a fault ends with/)
    if (storedInSetup && stored) appendFileSync(process.env.TEARDOWNS, 'ok\n')
  })

  it('passes_with_a_rule_that_it_meets', () => kafka.fault(rule).then(meet))
  it('fails_with_a_rule_that_only_its_teardown_meets', () => { kafka.fault(rule) }) // it does not even wait for the rule
  it('passes_without_a_rule', async () => assert.equal(await stores(), true))
  it('fails_by_itself', () => kafka.fault(rule).then(() => assert.fail('on purpose')))
  it('passes_or_is_skipped', async function (...[context]) { // with a parameter, Jest and Mocha would pass a callback
    await kafka.fault(rule)
    const skipper = context ?? this
    await (skipper?.skip ? skipper.skip() : meet()) // a test of Jest cannot skip itself
  })
  it('passes_after_it_has_ended_its_rule', async () => {
    await kafka.fault(rule).then(meet)
    await kafka.endFaults()
    assert.equal(await stores(), true)
  })
  describe('with a rule in its setup', () => {
    beforeEach(() => kafka.fault(rule))
    it('passes_with_a_rule_of_its_setup', meet)
    it('fails_with_a_rule_of_its_setup', () => {})
  })
})
