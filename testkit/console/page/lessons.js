// The lessons of the course, in teaching order. Each step has an instruction, and done checks the facts from facts.js for whether it
// was carried out. In texts, *stars* mark buttons and fields of the page, and `backticks` mark what the user types.
import * as hints from './hints.js'
import { list, partitionName } from './words.js'

// shows lists the panels that a lesson needs beside the logs, and the fields of the form. about selects the marks and numbers of
// its picture, as in the scene of a demo. limits has the exceptions for libraries and protocols, which a link at the end opens.
// The hint of a lesson goes before that of its step. A step with adds gives the lesson further properties from then on.
export const lessons = [{
  id: 'partitions', name: 'Partitions and offsets', partitions: 3, shows: ['send', 'key'],
  text: 'A topic holds records. It is split into partitions, and each partition is a log: a new record always goes to its end. The position of a record in its partition is its offset: 0, 1, 2, and so on.',
  steps: [{
    do: 'Type `anna` into the field *Key*, and press *Send* twice.',
    done: f => Boolean(f.repeated),
    then: f => `Both records went to ${partitionName(f.repeated)}, one after the other.`,
    hint: hints.sameKey,
  }, {
    do: 'Now send a record with the key `tom`.',
    done: f => f.stored.some(r => r.key && r.n > f.repeated?.n && r.partition !== f.repeated.partition),
    then: () => 'It went to another partition, which counts its own offsets.',
    hint: hints.otherKey,
  }],
  insight: 'Most producers send records with the same key to the same partition, as long as the number of partitions stays the same. ' +
    'Consumers read a partition in the order of its offsets. Between partitions, there is no order.',
}, {
  id: 'groups', name: 'Consumer groups', partitions: 3, shows: ['send', 'partition'], consumers: true, demo: 'rebalance',
  about: { group: true },
  text: 'A consumer reads the records of a topic. ' +
    'Consumers in the same group share the work: each partition belongs to one of them. ' +
    'A consumer *commits* the offset of the next record to read, and the broker keeps it for the group.',
  steps: [{
    do: 'Press *Start a consumer*.',
    done: readsAlone,
    then: () => 'It is alone in its group, so it reads all partitions.',
    hint: hints.oneConsumer,
  }, {
    do: 'Start a second consumer.',
    done: f => f.consumers.length > 1 && f.shares.filter(n => n > 0).length > 1,
    then: () => 'The group has divided the partitions among its consumers.',
    hint: hints.secondConsumer,
  }, {
    do: 'Send a record to each *Partition*: 0, 1 and 2.',
    done: f => f.consumed.length === f.partitions.length && f.consumers.filter(c => c.count > 0).length > 1 && f.shares.length > 1,
    then: () => 'Each record went to one consumer, which then committed the next offset.',
    hint: hints.eachPartition,
  }, {
    do: 'Stop one of the consumers.',
    done: f => readsAlone(f) && f.consumers[0].outlived,
    then: () => 'The other one took over its partitions.',
    hint: hints.stopOne,
  }],
  insight: 'If a consumer stops or crashes, the others continue at its *committed offset*. ' +
    'They read again what it had read but not committed.',
}, {
  id: 'acks', name: 'Acknowledgements', partitions: 1, shows: ['send', 'idempotent', 'acks', 'faults', 'wire'], demo: 'lost-answer',
  text: 'When a broker has stored a record, it tells the producer: the record is acknowledged. The setting `acks` says what the producer waits for. With `acks=0`, it waits for nothing.',
  steps: [{
    do: 'Switch *Idempotent* off and choose acks *0*. Click *Lose it*, and press *Send*.',
    done: f => f.sent.some(s => s.acks === '0' && s.lost),
    then: () => 'The request was lost on its way. The producer reports no error, but the record is not in the log. ' +
      'Sending without retries is *at most once*.',
    hint: hints.loseUnnoticed,
  }, {
    do: 'Choose acks *all*. Click *Lose it* again, and press *Send*.',
    done: f => f.sent.slice(f.sent.findIndex(s => s.acks === '0' && s.lost) + 1).some(s => s.acks !== '0' && s.lost),
    then: () => 'The producer got no response and sent the record again. Now the log has it.',
    hint: hints.loseAndRetry,
  }],
  insight: 'Only a producer that waits for the acknowledgment can notice a loss, and send the record again.',
  limits: '`acks=1` waits, too. It differs from `acks=all` when a broker fails, which the demo of lesson 10 shows. ' +
    '`acks=all` is the default of the Java producer since Kafka 3.0.',
}, {
  id: 'duplicates', name: 'Retries and duplicates', partitions: 1, shows: ['send', 'idempotent', 'faults', 'wire'], demo: 'lost-answer',
  about: { producer: true },
  text: 'The broker’s response can get lost, too. Then the producer cannot know whether its record was stored, so it sends the record again. This is a retry.',
  steps: [{
    do: 'Switch *Idempotent* off. Click *Lose its response*, and press *Send*.',
    done: f => Boolean(retried(f, false)),
    then: f => `Your record is stored at offset ${retried(f, false).first}, and again at ${copiesOf(f, retried(f, false))}.`,
    hint: hints.loseResponse(false),
  }],
  insight: 'A producer that retries until it gets an acknowledgment loses nothing on the way, but can cause duplicates. ' +
    'This guarantee is called *at least once*.',
}, {
  id: 'idempotence', name: 'Idempotence', partitions: 1, shows: ['send', 'idempotent', 'faults', 'wire'], demo: 'idempotence',
  about: { producer: true },
  text: 'An idempotent producer has an id, and gives each record a *sequence number*. ' +
    'The partition remembers the numbers of the producer’s last five batches, and so recognizes a retry.',
  steps: [{
    do: 'Leave *Idempotent* on. Click *Lose its response*, and press *Send*.',
    done: f => Boolean(retried(f, true)),
    then: f => `The retry (↺) had sequence ${retried(f, true).seq} again, so the broker dropped it. ` +
      `Your record is stored once, at offset ${retried(f, true).offset}.`,
    hint: hints.loseResponse(true),
  }],
  insight: 'Only retries of the client library are recognized: if your program sends a record twice, it is stored twice.',
  limits: 'Current Java producers are idempotent by default; those of librdkafka and KafkaJS are not. ' +
    'In KafkaJS 2.2.4, concurrent idempotent sends can lose records.',
}, {
  id: 'transactions', name: 'Transactions', partitions: 2, shows: ['send', 'partition', 'transaction', 'wire'], demo: 'zombie',
  about: { transaction: true },
  text: 'A transaction groups several writes: for `read_committed` consumers, either all of them count, or none. ' +
    'The records go to the logs at once. A marker at the end says whether they count.',
  steps: [{
    do: 'Choose Partition *0* and Transaction *leave open*, and press *Send*.',
    done: f => f.open.length > 0,
    then: f => `The record is in ${partitionName(f.open[0])}. Its frame is dashed, because its transaction is open.`,
    hint: hints.openTransaction,
  }, {
    do: 'Send another record, to Partition *1*.',
    done: f => f.open.length > 1,
    then: () => 'One transaction now contains records in two partitions.',
    hint: hints.secondPartition,
  }, {
    do: 'Press *Commit* or *Abort*.',
    done: f => f.endedByUser && f.markers.length > 1,
    then: f => f.outcome === 'abort' ? 'Both partitions got an abort marker (✕): no record of the transaction counts.'
      : 'Both partitions got a commit marker (✓): all records of the transaction count.',
    hint: hints.secondPartition,
  }],
  insight: 'If a producer crashes before it commits, the broker aborts its transaction after a timeout. ' +
    'Each transaction here has a new *epoch*, and the broker rejects requests with an older one.',
  limits: 'Many clients use the older transaction protocol, which keeps the epoch: there, a late request can commit or abort ' +
    'a part of the next transaction.',
}, {
  id: 'read_committed', name: 'read_committed', partitions: 1, shows: ['send', 'transaction', 'read'], demo: 'isolation',
  about: { transaction: true, last_stable_offset: true },
  text: 'The setting `isolation.level` decides whether a consumer gets records before their transaction has ended. ' +
    'Java’s default is `read_uncommitted`, which does not wait.',
  steps: [{
    do: 'Choose Transaction *leave open*, and press *Send*.',
    done: f => f.open.length > 0,
    then: () => 'The record is in the log, and its transaction is open.',
    hint: hints.openTransaction,
  }, {
    do: 'Choose `read_committed`, and press *Read*.',
    done: f => f.open.length > 0 && f.reader?.isolation === 'read_committed' && !f.reads(f.open[0]),
    then: f => `The consumer waits at the *last stable offset*, ${f.open[0].base}, where the oldest open transaction begins.`,
    hint: hints.waitForCommit,
  }, {
    do: 'Press *Commit*.',
    done: f => f.open.length === 0 && f.outcome === 'commit' && f.reader?.isolation === 'read_committed' &&
      f.markers.some(m => m.state === 'commit' && f.reads({ ...m, base: m.offset - 1 })),
    then: () => 'The last stable offset has moved on, and the consumer gets the record.',
    hint: hints.readAfterCommit,
  }, {
    do: 'Press *Start a consumer*, and watch its *lag*: the end offset minus its committed offset.',
    adds: { consumers: 'read_committed', about: { transaction: true, last_stable_offset: true, group: true, lag: true } },
    done: f => f.open.length === 0 && f.consumers.length > 0 && f.partitions[0].batches.at(-1)?.control === 'commit' && f.lag === 1,
    then: () => 'It has read every record, but Kafka’s tools show a lag of 1: the last offset is the marker, which no consumer gets.',
    hint: hints.endWithMarker,
  }],
  insight: 'Keep transactions short: later records wait, too.',
  limits: 'The lag stays at 1 if a consumer commits the offset after its last record, as this one does. ' +
    'The view *Records* does not count the marker. kafka-go and KafkaJS can deliver aborted records despite `read_committed`.',
}, {
  id: 'guarantees', name: 'The three guarantees', partitions: 1, shows: ['send', 'wire'], processor: true, demo: 'one-message',
  about: { group: true, transaction: true },
  text: 'This consumer *processes* a record by writing a result, and *commits* its offset. What if it crashes in between?',
  steps: [{
    do: 'Commit first: *Send*, *Start*, *Commit*, *Crash*.',
    done: f => Boolean(crashed(f)?.lost),
    then: f => `The next consumer starts at the committed offset, after ${crashed(f).value}. ` +
      'That record is never processed. This is *at most once*.',
    hint: hints.commitFirst,
  }, {
    do: 'Process first: *Send*, *Start*, *Process*, *Crash*. Then *Start*, *Process*, *Commit*.',
    done: f => hints.isRepeated(crashed(f)),
    then: () => 'The offset was not committed, so the record came again, and its result is a duplicate. This is *at least once*.',
    hint: hints.processFirst,
  }, {
    do: 'Press *Crash*. Repeat step 2, both times with *Start with transactions*.',
    done: f => Boolean(isUndone(crashed(f))),
    then: () => 'The work ran again, but the first result was aborted. One result was committed with the offset. This is *exactly once*.',
    hint: hints.inTransactions,
  }],
  insight: 'It holds for results in the same Kafka cluster that are read with `read_committed`. ' +
    'A transaction cannot span two clusters, or undo an e-mail.',
  limits: 'With the older transaction protocol, a late request can break exactly once.',
}, {
  id: 'share', name: 'Share groups', partitions: 1, shows: ['send'], workers: true, demo: 'share-group',
  text: 'In a share group, workers take single records, as from a queue. The broker locks a record for its worker, ' +
    'and counts the deliveries.',
  steps: [{
    do: 'Press *Start a worker*, *Take a record*, *Send*, and *Accept*.',
    done: f => moved(f, 'accept').length > 0,
    then: () => 'The group is done with this record (✓). No worker gets it again.',
    hint: hints.accept,
  }, {
    do: 'Send and take another record, but be too slow: when its lock has expired, take it again.',
    done: f => again(f, 'expire').length > 0,
    then: f => `The record came again, as delivery ${again(f, 'expire')[0].deliveries}. Another worker could have got it, too.`,
    hint: hints.beTooSlow,
  }, {
    do: 'Press *Release*, and take it again, until no worker gets it.',
    done: f => givenUp(f).length > 0,
    then: f => `After delivery ${givenUp(f)[0].deliveries}, it was given up.`,
    hint: hints.releaseAll,
  }],
  insight: 'By default, a lock lasts 30 s, and a record is delivered at most 5 times. A worker that needs longer ' +
    'can renew its lock.',
}, {
  id: 'failures', name: 'When a broker fails', partitions: 1, shows: ['cluster', 'send'], brokers: 3, demo: 'acks',
  hint: hints.outage,
  text: 'Each partition is stored on several brokers, its replicas. ' +
    'One of them is the leader (♛): producers write to it, and the others copy its log.',
  steps: [{
    do: 'Press *Send*.',
    done: f => f.sent.length > 0,
    then: f => `Broker ${f.sent.at(-1).node} was the leader, and has stored it. Its followers copy it.`,
  }, {
    do: 'Press *Kill* on the card with the crown\u00a0♛.',
    done: f => Boolean(f.kill?.wasLeader) && f.kill.n > f.stored[0].n && f.isLed && f.failed.some(node => node.id === f.kill.node),
    then: f => `Broker ${f.partitions[0].leader} became the new leader.`,
    hint: hints.killLeader,
  }, {
    do: 'Press *Send* again.',
    done: f => f.failed.some(node => f.sent.some(s => node.since < s.n && s.n <= node.until)),
    then: () => 'The log continues without the killed broker.',
    hint: hints.missRecord,
  }, {
    do: 'Press *Start again* on the killed broker.',
    done: f => f.failed.length === 0,
    then: () => 'The broker is back, and copies the records that it has missed.',
  }],
  insight: 'With `acks=all`, these brokers acknowledge a record when a majority has it, so the next leader has it, too. ' +
    'Kafka waits for the in-sync replicas instead, which can be the leader alone: there, also set `min.insync.replicas=2`.',
}]

// crashed returns the record of the last crash that had one.
const crashed = f => f.crashes.findLast(Boolean)

const isUndone = r => r?.passed && r.aborted > 0 && r.results === 1 && r.transactional === 1

// readsAlone reports whether the page runs one consumer, and that has all partitions.
function readsAlone(f) {
  return f.consumers.length === 1 && f.shares.length === 1 && f.shares[0] === f.partitions.length
}

// retried returns the send whose response was lost, if there is one with this setting.
const retried = (f, idempotent) => f.sent.findLast(s => s.answerLost && s.idempotent === idempotent)

// copiesOf names the offsets at which the retries of a send have stored its record.
function copiesOf(f, { first, offset }) {
  const all = f.stored.map(e => e.offset).filter(at => first < at && at <= offset)
  return `${all.length > 1 ? 'offsets' : 'offset'} ${list(all)}`
}

// moved returns the share group events with the given action.
const moved = (f, action) => f.deliveries.filter(e => e.action === action)

// again returns the redeliveries of records that had become available again through the given action.
const again = (f, action) => moved(f, 'fetch').filter(e => moved(f, action).some(back => back.n < e.n && back.offset === e.offset))

// givenUp returns the events of records that were archived when they were released from their last allowed delivery.
const givenUp = f => moved(f, 'release').filter(e => e.state === 'archived')
