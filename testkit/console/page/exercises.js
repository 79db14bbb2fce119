// The end of the course: faulty programs in examples/patterns, each with the flags of oncelog try that it must pass after its repair.
const toTopic = '--output receipts'

export const setup = 'python3 -m venv out/venv\nout/venv/bin/pip install confluent-kafka'

export const exercises = [{
  file: 'unchecked.py', flags: toTopic, expect: 'at-least-once',
  task: 'It writes a receipt for each order, and loses some. Make it *at least once*.',
  hint: '`flush` also returns when the broker has rejected the record. Check the result before the offset is committed, ' +
    'as `send` in `topics.py` does.',
}, {
  file: 'pay.py', argument: 'process', flags: '--calls PAYMENTS_URL', expect: 'effectively-once',
  task: 'It charges some orders twice, although it sends an idempotency key. No Kafka transaction can undo a charge.',
  hint: 'After a crash, the order is read again and gets a new random key. Derive the key from the order.',
}, {
  file: 'transaction.py', argument: 'ignore', flags: toTopic, expect: 'effectively-once',
  task: 'It uses transactions, but writes duplicates when a second instance joins its group.',
  hint: 'The transaction lacks the offsets of the partitions that the group has taken away. End it in `on_revoke` and `on_lost`.',
}]

// commandOf returns the command that judges an exercise. program is the command that runs oncelog.
export const commandOf = (e, program) => `${program} try --input orders ${e.flags} --expect ${e.expect} \\\n` +
  `  -- out/venv/bin/python examples/patterns/${e.file} ${e.argument ?? ''}`.trimEnd()
