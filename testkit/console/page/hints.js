// @ts-check
// The hints of the lessons. A hint judges the learner's last action or the present state, and never the whole history. It then names
// only the actions that are still missing. TestTheHintsLeadToTheEnd in tools/pages checks each sentence against the broker.
/** @import { Crashed, Facts, Sent } from './facts.js' */

/** @typedef {string | false | null | undefined} Maybe a text, if there is one */
/** @typedef {(f: Facts) => Maybe} Hint */

/** @type {(items: string[], last: string) => string} */
const listed = (items, last) => (items.length > 1 ? `${items.slice(0, -1).join(', ')}${last}${items.at(-1)}` : items[0])

/**
 * press returns the instruction to press those of the buttons that are given.
 * @param {...Maybe} buttons
 */
function press(...buttons) {
  const names = buttons.filter(Boolean).map(name => `*${name}*`)
  return names.length > 0 && `press ${listed(names, ' and ')}`
}

/**
 * advise returns a verdict with the instructions that follow from it, or false without a verdict.
 * @param {Maybe} verdict
 * @param {...Maybe} instructions
 */
function advise(verdict, ...instructions) {
  if (!verdict) return false
  const text = listed(/** @type {string[]} */ (instructions.filter(Boolean)), ', and ')
  return text ? `${verdict} ${text[0].toUpperCase()}${text.slice(1)}.` : verdict
}

/** @type {(f: Facts, key: string) => Maybe} */
const typeKey = (f, key) => f.form.key !== key && `type \`${key}\` into the field *Key*`

const noKey = 'Your last record has no key, so the producer could choose any partition.'

/** @type {Hint} */
export function sameKey(f) {
  const keys = f.stored.map(r => r.key)
  const verdict = keys.at(-1) === '' ? noKey : new Set(keys.filter(Boolean)).size > 1 && 'Each of your keys has only one record.'
  return advise(verdict, typeKey(f, 'anna'), keys.includes('anna') ? press('Send') : 'press *Send* twice')
}

/** @type {Hint} */
export function otherKey(f) {
  const keys = f.stored.map(r => r.key)
  const key = keys.at(-1)
  if (key === null || f.stored.at(-1) === f.repeated) return false
  const shared = 'This key belongs to the same partition, because many keys share one.'
  const verdict = key === '' ? noKey : keys.indexOf(key) < keys.length - 1 ? 'The same key, so the same partition.' : shared
  const tomStays = f.stored.some(r => r.key === 'tom' && r.partition === f.repeated?.partition)
  return advise(verdict, typeKey(f, tomStays ? 'anna' : 'tom'), press('Send')) // these two have different partitions
}

/**
 * twoConsumers returns the hint for a group with fewer than two consumers.
 * @type {Hint}
 */
export function twoConsumers({ consumers }) {
  if (consumers.some(c => c.ended)) return advise('A consumer has ended.', 'press *Stop* beside it')
  if (consumers.length === 0) return advise('The group is empty: no consumer is running.', press('Start a consumer'))
  return consumers.length === 1 && advise('Only one consumer is running, and this step needs two.', press('Start another consumer'))
}

/** @type {Hint} */
export const oneConsumer = ({ consumers }) =>
  consumers.length > 1 && advise(`${consumers.length} consumers are running.`, 'press *Stop* until only one is left')

/** @type {Hint} */
export const secondConsumer = f => (f.consumers.length !== 1 || f.consumers[0].ended) && twoConsumers(f)

/** @type {Hint} */
export function eachPartition(f) {
  const last = f.stored.at(-1)
  const empty = f.partitions.find(p => p.leo === 0)
  const repeats = last && empty && last.offset > 0
  const verdict = repeats && `Your last record went to partition ${last.partition}, but partition ${empty.partition} is still empty.`
  return twoConsumers(f) || (verdict && advise(verdict, choosePartition(f, empty.partition), press('Send'))) || (!empty && idleConsumer(f))
}

/** @type {Hint} */
const idleConsumer = f =>
  f.idle && advise(`So far, ${f.idle.client} has got no record.`, choosePartition(f, f.idle.partition), press('Send'))

/** @type {(f: Facts, partition: number) => Maybe} */
const choosePartition = (f, partition) => f.form.partition !== partition && `choose Partition *${partition}*`

/** @type {Hint} */
export function stopOne(f) {
  const { length } = f.consumers
  return length > 2 ? oneConsumer(f) : !f.consumers.some(c => c.outlived && length === 1) && twoConsumers(f)
}

/** The buttons of the faults that lessons use, by the names of their rules. */
const faultButtons = { drop: 'Lose it', 'lose-response': 'Lose its response' }

/**
 * sendWith returns the hint for a step that sends a record with a fault and certain settings.
 * @param {Facts} f
 * @param {{ fault: keyof typeof faultButtons, idempotent?: boolean, acks?: string }} wanted
 * @param {Maybe} verdict on the last record
 */
function sendWith(f, { fault, idempotent, acks }, verdict) {
  if (f.armed.length > 0 && f.armed[0] !== fault) return advise('The next request would get another fault.', 'press *Remove* beside it')
  const isUsedUp = f.armed.length === 0 && f.fired.includes(fault)
  return advise(
    verdict && (isUsedUp ? `${verdict} A fault hits only one request, and yours is used up.` : verdict),
    idempotent === !f.form.idempotent && `switch *Idempotent* ${idempotent ? 'on' : 'off'}`,
    acks && (acks === '0') !== (f.form.acks === '0') && `choose acks *${acks}*`,
    f.armed.length === 0 && `click *${faultButtons[fault]}*`,
    press('Send'),
  )
}

const notLost = 'Your last request was not lost, so the broker has its record.'

/** @type {Hint} */
export function loseUnnoticed(f) {
  const { last } = f
  const retried = last?.lost && `You sent it with \`acks=${last.acks}\`: the producer got no response and sent the record again.`
  return sendWith(f, { fault: 'drop', idempotent: false, acks: '0' }, last && (retried || notLost))
}

/** @type {Hint} */
export function loseAndRetry(f) {
  const again = f.sent.filter(s => s.acks === '0' && s.lost).length > 1 // the first one has ended the previous step
  const verdict = f.last?.lost ? again && 'You sent it with `acks=0` again, so the producer did not notice the loss.' : notLost
  return sendWith(f, { fault: 'drop', acks: 'all' }, f.last && verdict)
}

/**
 * loseResponse returns the hint for a step that loses the response to a record.
 * @type {(idempotent: boolean) => Hint}
 */
export const loseResponse = idempotent => f => sendWith(f, { fault: 'lose-response', idempotent }, f.last && responseVerdict(f.last))

/** @param {Sent} last */
function responseVerdict(last) {
  if (last.answerLost && last.idempotent) return 'You sent it with idempotence: the broker recognized the retry.'
  if (last.answerLost) return 'You sent it without idempotence, so the retry stored it again.'
  if (last.lost) return 'The request was lost, so its retry was the first to reach the broker.'
  return 'The response arrived, so the producer did not retry.'
}

/** @type {(f: Facts, end: 'open' | 'commit') => Maybe} */
const chooseEnd = (f, end) => f.form.transaction !== end && `choose Transaction *${end === 'open' ? 'leave open' : end}*`

const noTransaction = 'Your last record is in no transaction.'

/** @type {Hint} */
export function openTransaction(/** @type {Facts & { endedByUser?: boolean }} */ f) {
  if (f.foreignTransaction) return advise('Your transaction from before this lesson is still open.', 'press *Commit* or *Abort*')
  if (f.open.length > 0 || f.stored.length === 0) return false
  const how = f.outcome === 'abort' && !f.endedByUser ? ': the broker has aborted it, as it does after a timeout' : ''
  return advise(f.last?.transaction === '' ? noTransaction : `Your transaction has ended${how}.`, chooseEnd(f, 'open'), press('Send'))
}

/** @type {Hint} */
export function secondPartition(f) {
  if (f.open.length !== 1) return openTransaction(f)
  const [{ partition, records }] = f.open
  const onlyOne = (partition !== 0 || records > 1) && `Your transaction has records only in partition ${partition}.`
  const outside = f.last?.transaction === '' && noTransaction
  const unready = f.form.transaction !== 'open' && 'The next record must leave the transaction open.'
  return advise(outside || onlyOne || unready, choosePartition(f, 1 - partition), chooseEnd(f, 'open'), press('Send'))
}

/**
 * readCommitted returns the instructions that start a read_committed consumer at the beginning of the log.
 * @param {Facts} f
 */
const readCommitted = f => [
  f.reader && press('Stop'),
  f.form.isolation !== 'read_committed' && 'choose `read_committed`',
  f.form.from !== 'beginning' && 'choose From *beginning*',
  press('Read'),
]

const doesNotWait = 'Your consumer uses `read_uncommitted`, so it does not wait for a commit.'

/** @type {Hint} */
export const waitForCommit = f =>
  openTransaction(f) || advise(f.reader?.isolation === 'read_uncommitted' && doesNotWait, ...readCommitted(f))

/** @type {Hint} */
export function readAfterCommit(f) {
  const { reader } = f
  if (f.open.length === 0 && f.outcome !== 'commit') {
    const verdict = 'Your transaction was aborted, so `read_committed` consumers skip its records.'
    return advise(verdict, chooseEnd(f, 'open'), press('Send'))
  }
  const late = f.open.length === 0 && reader?.from === 'end' && 'Your consumer began at the end of the log, so it gets only later records.'
  const verdict = !reader ? 'No consumer is reading.' : reader.isolation === 'read_uncommitted' ? doesNotWait : late
  return advise(verdict, ...readCommitted(f))
}

/** @type {Hint} */
export function endWithMarker(f) {
  if (f.open.length > 0) return advise('A transaction is open again.', press('Commit'))
  const isLast = f.partitions[0].batches.at(-1)?.control === 'commit'
  return advise(!isLast && 'The log does not end with a commit marker.', chooseEnd(f, 'commit'), press('Send'))
}

/**
 * resume returns the buttons that give a consumer of the wanted kind a record, and then those of the commands that it has not run.
 * @param {Facts} f
 * @param {boolean} transactional
 * @param {string[]} commands
 */
function resume({ processor, next }, transactional, commands) {
  const keeps = processor && !processor.failed && processor.transactional === transactional
  const isLeft = next && (keeps || !next.commit)
  const isDone = (/** @type {string} */ name) =>
    keeps && next && ((name === 'Process' && next.process) || (name === 'Commit' && next.commit))
  const start = transactional ? 'Start with transactions' : 'Start'
  return press(processor && !keeps && 'Crash', !isLeft && 'Send', !keeps && start, ...commands.filter(name => !isDone(name)))
}

/** @type {(f: Facts) => string | undefined} */
const finish = f => resume(f, f.processor?.transactional ?? false, ['Process', 'Commit']) || undefined

/** @type {(f: Facts) => Maybe} */
const failed = f => f.processor?.failed && 'The consumer has failed.'

/** @type {(f: Facts) => Maybe} */
const finished = ({ processor, next }) =>
  processor?.finished &&
  !next?.process &&
  !next?.commit &&
  `You have processed and committed the record at offset ${processor.finished.offset}.`

/**
 * crashVerdict judges the last crash, as long as no consumer has followed it. It returns false for one between Process and Commit.
 * @param {Facts} f
 */
function crashVerdict({ processor, crashes }) {
  if (processor || crashes.length === 0) return false
  const record = crashes.at(-1)
  if (record?.commit) return 'You committed before the crash, so that record does not come again.'
  return !record?.process && 'This crash did no harm, because it did not come between *Process* and *Commit*.'
}

/** @type {Hint} */
export function commitFirst(f) {
  const { next, processor } = f
  if (next && !failed(f) && (next.process || next.results > 0)) {
    const verdict = `The record at offset ${next.offset} was processed, so this step needs another one.`
    return advise(verdict, `${finish(f)} to finish it`)
  }
  const inTransaction = processor?.transactional && 'This consumer uses transactions, so it cannot commit first.'
  const hadResult = !processor && f.crashes.at(-1)?.commit && 'That record had a result already, so it was not lost.'
  return advise(failed(f) || inTransaction || hadResult || crashVerdict(f) || finished(f), resume(f, false, ['Commit', 'Crash']))
}

/** @type {Hint} */
export function processFirst(f) {
  const { next, processor } = f
  if (next?.commit && !failed(f)) return advise('You have committed first.', `${finish(f)} to finish this record`)
  const endedFirstStep = f.crashes.at(-1)?.lost && f.crashes.filter(r => r?.lost).length === 1
  const inTransaction = processor?.transactional && 'This consumer uses transactions, which come in the next step.'
  const verdict = failed(f) || inTransaction || (!endedFirstStep && crashVerdict(f)) || finished(f)
  const repeats = next && next.results > (next.process && !inTransaction ? 1 : 0)
  return advise(verdict, resume(f, false, ['Process', repeats ? 'Commit' : 'Crash']))
}

/** @type {Hint} */
export function inTransactions(f) {
  const { next, processor } = f
  if (next?.results > 0 && !failed(f)) {
    const verdict = `The record at offset ${next.offset} has a result outside a transaction, which no abort can undo.`
    return advise(verdict, `${finish(f)} to finish it`)
  }
  const endedSecondStep = isRepeated(f.crashes.at(-1)) && !next?.commit
  const plain = processor && !processor.transactional && 'This consumer does not use transactions.'
  const verdict = failed(f) || (plain ? !endedSecondStep && plain : finished(f))
  const repeats = next && next.undone > (next.process ? 1 : 0)
  return advise(verdict, resume(f, true, ['Process', repeats ? 'Commit' : 'Crash']))
}

/**
 * isRepeated reports whether the record of a crash is committed, and has several results.
 * @param {Crashed} [record]
 */
export const isRepeated = record => Boolean(record?.passed && record.results > 1)

/** What the last change of a record in a share group means, by its action. */
const deliveryVerdicts = {
  accept: 'You accepted the record, so it is done.',
  reject: 'You rejected the record, so the group gave it up.',
  release: 'You released the record, so it is available again.',
  expire: 'The lock has expired, so the record is available again.',
  leave: 'The worker has stopped, so its record is available again.',
}

/**
 * takeRecord returns a verdict on the share group, and the instruction that gives a worker a record. It returns nothing while a worker
 * has one.
 * @param {Facts} f
 * @param {string[]} expected the actions that are no mistake
 * @returns {Maybe[]}
 */
function takeRecord({ workers, available, deliveries }, expected) {
  if (workers.includes('holds')) return []
  const last = deliveries.at(-1)
  const action = /** @type {keyof typeof deliveryVerdicts} */ (last?.action === 'disconnect' ? 'leave' : last?.action)
  const usedUp = last?.state === 'archived' && action !== 'reject' && 'That was the last delivery of the record, so the group gave it up.'
  const change = usedUp || (!expected.includes(action) && deliveryVerdicts[action])
  const nobody = last && workers.length === 0 && 'No worker is running.'
  const unasked = !last && available > 0 && !workers.includes('waits') && 'No worker has asked for your record yet.'
  const start = workers.length === 0 && 'Start a worker'
  return [change || nobody || unasked, press(start, !workers.includes('waits') && 'Take a record', available === 0 && 'Send')]
}

/** @type {Hint} */
export function accept(f) {
  const [verdict, take] = takeRecord(f, [])
  return advise(verdict, take, `then ${press('Accept')}`)
}

/** @type {Hint} */
export function beTooSlow(f) {
  const endedFirstStep = f.deliveries.filter(e => e.action === 'accept').length === 1
  const [verdict, take] = takeRecord(f, endedFirstStep ? ['accept', 'expire'] : ['expire'])
  const hasExpired = f.deliveries.at(-1)?.action === 'expire' && f.available > 0
  return advise(verdict, take, !hasExpired && 'then do nothing for 15 s')
}

/** @type {Hint} */
export function releaseAll(f) {
  const [verdict, take] = takeRecord(f, ['release'])
  return advise(verdict, take, `then ${press('Release')}`)
}

/**
 * recover returns the instruction that ends the fault of the first of these brokers that has one. A broker without a fault can be down,
 * because it waits for the others.
 * @param {Facts['failed']} failed
 */
function recover(failed) {
  const node = failed.find(node => node.button)
  return node && `${press(node.button)} on broker ${node.id}`
}

/**
 * beforeLesson returns what a lesson waits for before it creates its topic.
 * @param {Facts['failed']} failed
 */
export const beforeLesson = failed =>
  failed.length > 0 && advise(`Broker ${failed[0].id} is ${failed[0].state}, and a lesson begins with all brokers.`, recover(failed))

/**
 * outage returns the hint for brokers that cannot acknowledge a record, or that have another fault than a kill.
 * @type {Hint}
 */
export function outage({ failed, brokers, isLed }) {
  const working = brokers - failed.length
  if (working <= brokers / 2) {
    return advise(
      `The majority is gone: ${failed.length} of ${brokers} brokers have failed, so no record is acknowledged.`,
      recover(failed),
    )
  }
  const other = failed.find(node => node.state !== 'down')
  if (other) return advise(`Broker ${other.id} is ${other.state}, but this lesson is about a killed broker.`, recover([other]))
  return !isLed && 'The brokers are electing a leader.'
}

/** @type {Hint} */
export function killLeader({ failed: [node], kill }) {
  if (!node) return false
  const wasFollower = kill?.node === node.id && !kill.wasLeader
  const verdict = wasFollower ? 'was only a follower, so producers notice nothing' : 'is down, and the cluster survives only one failure'
  return advise(`Broker ${node.id} ${verdict}.`, recover([node]))
}

/** @type {Hint} */
export const missRecord = f =>
  advise(f.failed.length === 0 && 'All brokers are running, so none can miss a record.', 'press *Kill* on the card with the crown ♛')
