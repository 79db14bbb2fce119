// Collects what has happened to a lesson's topic, which is new when the lesson starts, for the checks in lessons.js and hints.js.
import { resultsOf } from './demotopics.js'
import { stores } from './exchanges.js'
import { precedes } from './failure.js'
import { hasAllBatches } from './totals.js'
import { partitionName } from './words.js'
/** @import { Event, Partition } from './types.js' */

/**
 * @typedef {object} Sent A send that has ended, with what the broker's events show of it.
 * @property {string} acks
 * @property {boolean} idempotent
 * @property {string} transaction the choice in the form
 * @property {boolean} lost a request did not reach the broker
 * @property {boolean} answerLost a request was stored, and its response was lost
 * @property {number} [first] the offset of that request
 * @property {number} [offset] that of the last request; n, node and seq are of its event, too
 * @property {number} [n]
 * @property {number} [node]
 * @property {number} [seq]
 */

/**
 * @typedef {object} Crashed A record of the consumer that the user controls, and its fate.
 * @property {number} offset
 * @property {boolean} [process] this consumer has processed it
 * @property {boolean} [commit] this consumer has committed it
 * @property {boolean} passed the group has committed past it
 * @property {boolean} lost
 * @property {number} results those that count
 * @property {number} undone those that are aborted or still open
 */

/**
 * @typedef {object} Facts The fields that hints.js uses.
 * @property {{ key: ?string, partition: number, idempotent: boolean } & Record<'acks'|'transaction'|'isolation'|'from', string>} form
 * @property {Partition[]} partitions
 * @property {(Event & { key: ?string })[]} stored
 * @property {Event} [repeated] the first of stored whose key an earlier record has
 * @property {Sent[]} sent the newest ones, oldest first
 * @property {?Sent} last the send that the user has started last, if it has ended and no Commit or Abort has followed
 * @property {string[]} armed the faults that wait for a produce request, in their order
 * @property {string[]} fired the faults that have hit one
 * @property {{ partition: number, records: number }[]} open the partitions of the open transaction
 * @property {boolean} foreignTransaction the page's open transaction has no record of this lesson
 * @property {string} [outcome] of the last transaction that has ended: commit or abort
 * @property {?{ isolation: string, from: string }} reader the consumer of the button Read, while it runs
 * @property {{ ended: string, outlived?: boolean }[]} consumers
 * @property {{ client: string, partition: number }} [idle] a consumer that has a partition and no record, once all records are committed
 * @property {?{ transactional: boolean, failed: boolean, finished?: { offset: number } }} processor
 * @property {?Crashed} next the record that the processor holds or will get
 * @property {Crashed[]} crashes null for a consumer that had no record
 * @property {string[]} workers what each one does: holds, waits or rests
 * @property {number} available the number of records that a worker can take
 * @property {Event[]} deliveries
 * @property {number} brokers
 * @property {{ id: number, state: string, button?: string, since?: number, until?: number }[]} failed since and until are the numbers
 *   of the events between which a killed broker is known not to have run
 * @property {boolean} isLed the first partition has a leader that is up
 * @property {?{ n: number, node: number, wasLeader: boolean }} kill the last one, unless its broker has started again
 */

// factsOf returns the facts for a view of only the lesson's topic. page has what only the page knows: its form, the fault rules, the
// responses to its producers, its reader, the lesson's consumers, the record that one holds, their crashes, and what its workers do.
export function factsOf(view, page) {
  const partitions = view.partitions(), own = view.events.filter(e => e.topic === view.topic)
  const stored = own.filter(e => e.kind === 'append').map(e => ({ ...e, key: keyOf(partitions, e) }))
  const deliveries = own.filter(e => e.kind === 'delivery'), reader = page.reader?.ended ? null : page.reader
  const sends = sendsOf(view, page.answers), transaction = transactionOf(view, own, page.answers)
  return {
    ...sends, ...transaction, ...processorOf(view, page), ...clusterOf(view, own),
    isBusy: sends.isSending || transaction.isEnding,
    form: page.form, consumers: page.consumers, workers: page.workers, partitions, stored, reader, deliveries,
    armed: page.rules.filter(r => r.hits === 0).map(r => produceFaultOf(r.rule, view.topic)).filter(Boolean),
    fired: own.filter(e => e.kind === 'fault').map(e => e.state),
    available: stored.filter(r => (deliveries.findLast(e => covers(e, r.offset))?.state ?? 'available') === 'available').length,
    shares: sharesOf(view), idle: idleOf(view, page.consumers),
    consumed: partitions.filter(p => committedIn(view, p) > 0),
    lag: partitions[0].hw - committedIn(view, partitions[0]),
    repeated: stored.find((r, i) => r.key && stored.findIndex(earlier => earlier.key === r.key) < i),
    reads: batch => Boolean(reader?.records.some(r => r.partition === batch.partition && r.offset === batch.base)),
  }
}

const covers = (e, offset) => e.offset <= offset && offset <= e.last_offset

// produceFaultOf returns the name of a rule's fault if the rule matches the produce requests to a topic.
function produceFaultOf(rule, topic) {
  const [fault, ...keys] = rule.split(' ')
  return keys.includes('api=Produce') && keys.every(key => !key.startsWith('topic=') || key === `topic=${topic}`) && fault
}

// sendsOf returns the facts about the page's sends. A send has ended when both its result and its last event have arrived.
function sendsOf(view, answers) {
  const exchanges = view.exchanges().filter(x => x.batch?.topic === view.topic)
  const all = answers.map(a => a.topic === view.topic ? sentOf(a, exchanges.filter(x => senderOf(answers, x) === a)) : null)
  const record = answers[0]?.sent?.records[0], awaitsEvents = Boolean(record) && !record.error && !all[0]
  return { sent: all.filter(Boolean).reverse(), last: all[0] ?? null, isSending: awaitsEvents || answers.some(isPending) }
}

// isSending reports whether one of the page's sends has not ended.
export const isSending = (view, answers) => sendsOf(view, answers).isSending

export const isPending = answer => !answer.sent && !answer.error

// senderOf returns the result of the send during which an exchange began. answers has the newest first.
export const senderOf = (answers, x) => answers.find(a => a.topic && a.after < x.n)

// sentOf returns what became of a send with the given exchanges, or null if it has failed or not ended.
function sentOf({ acks, idempotent, transaction, sent }, exchanges) {
  const record = sent?.records[0], lost = exchanges.some(x => x.requestLost)
  if (!record || record.error) return null
  const acknowledged = exchanges.flatMap(x => x.acknowledged).findLast(e => e.offset === record.offset)
  const write = acks === '0' ? exchanges.flatMap(stores)[0] : acknowledged
  if (!write && !(lost && acks === '0')) return null
  const [unanswered] = exchanges.filter(x => x.answerLost).flatMap(stores)
  const { n, node, seq, offset } = write ?? {}
  return { acks, idempotent, transaction, lost, answerLost: Boolean(unanswered), first: unanswered?.offset, n, node, seq, offset }
}

// transactionOf returns the facts about the page's newest transaction. markers are those of the last one that has ended.
function transactionOf(view, own, answers) {
  const result = answers.find(a => a.sent?.transaction)?.sent.transaction // it arrives before the markers
  const outcome = { committed: 'commit', aborted: 'abort' }[result]
  const lastWrite = own.findLast(e => e.kind === 'append' && e.txid), ongoing = view.state.transactions.find(isOpenOnPage)
  const markers = own.filter(e => e.kind === 'marker' && e.offset >= 0 && e.n > lastWrite?.n)
  const open = openOf(view.partitions())
  const ends = outcome || answers.some(a => isPending(a) && ['commit', 'abort'].includes(a.transaction)) // these are briefly open, too
  return {
    open: ends ? [] : open, isEnding: Boolean(ends) && open.length > 0, markers, outcome: outcome ?? markers.at(-1)?.state,
    endedByUser: Boolean(outcome),
    foreignTransaction: Boolean(ongoing?.partitions.length > 0 && ongoing.partitions.every(p => p.topic !== view.topic)),
  }
}

// isOpenOnPage reports whether a transaction is open, and belongs to the page's producer.
export const isOpenOnPage = t => t.id === 'page' && t.state === 'Ongoing'

// processorOf returns the facts about the consumer that the user controls.
function processorOf(view, { consumers: [c], held, crashes }) {
  const [input] = view.partitions(), last = c?.records.at(-1), finished = c?.records.findLast(r => r.process && r.commit)
  const offset = Math.max(0, committedIn(view, input), last ? last.offset + 1 : 0)
  const next = held ?? (offset < input.hw ? { offset } : null)
  return {
    processor: c ? { transactional: Boolean(c.txid), failed: Boolean(c.ended || c.refused), finished } : null,
    next: next && fateOf(view, next), crashes: crashes.map(crash => crash.record && fateOf(view, crash.record)),
  }
}

const recoveries = { down: 'Start again', paused: 'Resume', isolated: 'Reconnect' }

// failedOf returns the brokers that are not up. button is the one that ends a broker's state, unless it is starting.
export const failedOf = state =>
  state.nodes.filter(node => node.state !== 'up').map(node => ({ ...node, button: node.starting ? undefined : recoveries[node.state] }))

// clusterOf returns the facts about the brokers. The last election or write before a kill shows who was the leader.
function clusterOf(view, own) {
  const kills = view.events.filter(e => e.kind === 'broker' && e.state === 'killed')
  // The state can show a broker as down before the event of its kill, so an earlier kill must not stand for that one.
  const isStart = e => e.kind === 'broker' && e.state === 'started'
  const unlessEnded = kill => kill && view.events.some(e => isStart(e) && e.node === kill.node && e.n > kill.n) ? undefined : kill
  const kill = unlessEnded(kills.at(-1))
  const told = own.filter(e => kill && precedes(e, kill) && (e.kind === 'leader' && e.leader >= 0 || e.kind === 'append'))
  const newest = told.reduce((a, b) => b.leader_epoch >= a.leader_epoch ? b : a, told[0])
  // A broker that is starting is still down, but may be copying records. Only a snapshot shows that it is not.
  const until = node => node.state === 'down' && !node.starting ? view.state.told : undefined
  const since = node => unlessEnded(kills.findLast(e => e.node === node.id))?.n
  return {
    brokers: view.state.nodes.length, isLed: view.isLed(view.partitions()[0]),
    failed: failedOf(view.state).map(node => ({ ...node, since: since(node), until: until(node) })),
    kill: kill ? { n: kill.n, node: kill.node, wasLeader: (newest?.kind === 'append' ? newest.node : newest?.leader) === kill.node } : null,
  }
}

// fateOf adds to a record that a consumer held what the broker has for it: whether the group has committed past it, and the numbers
// of its results that count, that are in a committed transaction, that were aborted, and that do not count.
export function fateOf(view, record) {
  const logs = view.partitions().filter(p => p.topic === resultsOf(view.topic)), batches = logs.flatMap(p => p.batches)
  const results = batches.filter(b => b.records?.[0]?.value === `result of offset ${record.offset}`)
  const count = (...outcomes) => results.filter(b => outcomes.includes(b.outcome)).length
  const committed = view.state.groups.find(g => g.id === view.topic)?.offsets[0]?.committed
  const passed = committed > record.offset && batches.every(b => b.control || b.records) // events do not contain the records
  return {
    ...record, committed, passed, results: count('plain', 'committed'), transactional: count('committed'), aborted: count('aborted'),
    undone: count('aborted', 'open'), lost: passed && record.commit && logs.every(hasAllBatches) && count('plain', 'committed', 'open') === 0,
  }
}

// keyOf returns the key of the first record of an appended batch: '' if it has no key, and null if it is not known yet.
const keyOf = (partitions, e) => partitions.find(p => p.partition === e.partition)?.batches.find(b => b.base === e.offset)?.records?.[0].key ?? null

// openOf returns the partitions that have an open transaction.
const openOf = partitions => partitions.flatMap(p => {
  const open = p.batches.filter(b => b.outcome === 'open')
  const beginsEarlier = p.lso >= 0 && p.lso < p.batches[0]?.base // than the batches that the page has
  const found = beginsEarlier ? { base: p.lso, records: p.counts.open } : { base: open[0]?.base, records: open.length }
  return found.records > 0 ? [{ topic: p.topic, partition: p.partition, ...found }] : []
})

// committedIn returns the offset that the topic's group has committed for a partition, or -1.
const committedIn = (view, p) =>
  view.state.groups.find(g => g.id === view.topic)?.offsets.find(o => partitionName(o) === p.name)?.committed ?? -1

// idleOf returns a consumer that has got no record, with one of its partitions. It returns none while the group has records to read.
function idleOf(view, consumers) {
  if (view.partitions().some(p => committedIn(view, p) < p.leo)) return undefined
  const members = view.state.groups.find(g => g.id === view.topic)?.members ?? []
  const idle = members.find(m => m.assignment?.length > 0 && consumers.some(c => c.client === m.client && !c.count))
  return idle && { client: idle.client, partition: idle.assignment[0].partition }
}

// sharesOf returns the number of partitions assigned to each member of the topic's group.
function sharesOf(view) {
  const group = view.state.groups.find(g => g.id === view.topic)
  return (group?.members ?? []).map(m => (m.assignment ?? []).filter(a => a.topic === view.topic).length)
}
