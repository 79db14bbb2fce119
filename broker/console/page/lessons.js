// The lessons of the course, in teaching order. Each step has an instruction, and done checks the facts from facts.js for whether it
// was carried out. In texts, *stars* mark buttons and fields of the page, and `backticks` mark what the user types.
import { partitionName, range } from './words.js'

const leftOpen = '*Leave open* is a choice of the field *Transaction*.'

// shows lists the panels that a lesson needs beside the logs, and the fields of the form. about selects the marks and numbers of
// its picture, as in the scene of a demo. limits has the exceptions for libraries and protocols, which a link at the end opens.
export const lessons = [{
  id: 'partitions', name: 'Partitions and offsets', partitions: 3, shows: ['send', 'key'],
  text: 'A topic holds records. It is split into partitions, and each partition is a log: a new record always goes to its end. The position of a record in its partition is its offset: 0, 1, 2, and so on.',
  steps: [{
    do: 'Type `anna` into the field *Key*, and press *Send* twice.',
    done: f => f.keys().some(k => k.count > 1),
    then: f => `Both records went to ${f.keys().find(k => k.count > 1).places[0]}, one after the other.`,
    hint: f => f.stored.some(r => !r.key) && 'Your record has no key, so the producer could choose any partition. Type a key, and send again.',
  }, {
    do: 'Now send a record with the key `tom`.',
    done: f => new Set(f.keys().flatMap(k => k.places)).size > 1,
    then: () => 'It went to another partition, which counts its own offsets.',
    hint: f => f.keys().length > 1 ? 'This key belongs to the same partition, because many keys share one. Try another key, such as `kim`.' : f.keys()[0]?.count > 2 && 'The same key, so the same partition. Type another key.',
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
    done: f => f.shares.length === 1 && f.shares[0] === f.partitions.length,
    then: () => 'It is alone in its group, so it reads all partitions.',
  }, {
    do: 'Start a second consumer.',
    done: f => f.shares.filter(n => n > 0).length > 1,
    then: () => 'Both consumers now have partitions of their own.',
    hint: f => f.shares.length === 0 && 'The group is empty, because your consumer has stopped. Start one, and keep it running while you start another.',
  }, {
    do: 'Send a record to each *Partition*: 0, 1 and 2.',
    done: f => f.consumed.length === f.partitions.length && f.shares.length > 1,
    then: () => 'Each record went to one consumer, which then committed the next offset.',
    hint: f => f.shares.length < 2 && 'Keep two consumers running, to see how they share the records.',
  }, {
    do: 'Stop one of the consumers.',
    done: f => f.shares.length === 1 && f.shares[0] === f.partitions.length,
    then: () => 'The other one took over its partitions.',
    hint: f => f.shares.length === 0 ? 'Nobody reads any more. Start two consumers, and stop only one.' : f.shares.length > f.partitions.length && 'One consumer has nothing to do: there are only three partitions, and each belongs to one consumer.',
  }],
  insight: 'If a consumer stops or crashes, the others continue at its *committed offset*. ' +
    'They read again what it had read but not committed.',
}, {
  id: 'acks', name: 'Acknowledgements', partitions: 1, shows: ['send', 'idempotent', 'acks', 'faults', 'wire'], demo: 'acks',
  text: 'When a broker has stored a record, it tells the producer: the record is acknowledged. The setting `acks` says what the producer waits for. With `acks=0`, it waits for nothing.',
  steps: [{
    do: 'Switch *Idempotent* off and choose acks *0*. Click *Lose it*, and press *Send*.',
    done: f => f.sent.some(s => s.acks === '0' && s.lost),
    then: () => 'The request was lost on its way. The producer reports no error, but the log has no record. ' +
      'Sending without retries is *at most once*.',
    hint: f => f.sent.some(s => s.acks !== '0' && s.lost) ? 'You sent it with an `acks` other than 0: the producer got no response and sent the record again. Choose acks *0*, and try again.'
      : f.sent.length > 0 && 'Nothing was lost, so the broker has your record. Click *Lose it* first, and then *Send*, with acks *0*.',
  }, {
    do: 'Choose acks *all*. Click *Lose it* again, and press *Send*.',
    done: f => f.sent.slice(f.sent.findIndex(s => s.acks === '0' && s.lost) + 1).some(s => s.acks === 'all' && s.lost && s.offset >= 0),
    then: () => 'The producer got no response and sent the record again. Now the log has it.',
    hint: f => f.sent.at(-1)?.acks === 'all' && !f.sent.at(-1).lost && 'This request was not lost. Click *Lose it* before you press *Send*.',
  }],
  insight: 'Use `acks=all`. Kafka then responds when all in-sync replicas have the record, ' +
    'and oncelog when a majority of the replicas has it. With `acks=1`, only the leader must have it.',
  limits: '`acks=all` is the default of the Java producer since Kafka 3.0.',
}, {
  id: 'duplicates', name: 'Retries and duplicates', partitions: 1, shows: ['send', 'idempotent', 'faults', 'wire'], demo: 'lost-answer',
  about: { producer: true },
  text: 'The broker’s response can get lost, too. Then the producer cannot know whether its record was stored, so it sends the record again. This is a retry.',
  steps: [{
    do: 'Switch *Idempotent* off. Click *Lose its response*, and press *Send*.',
    done: f => f.copies.length > 0,
    then: f => `Your record is stored twice: at ${f.copies[0].of}, and again at ${f.copies[0].at}.`,
    hint: f => f.recognized.length > 0 ? 'You sent it with idempotence: the broker recognized the retry. Switch *Idempotent* off, and try again.'
      : noResponseLost(f),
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
    done: f => f.recognized.length > 0,
    then: f => `The retry (↺) had sequence ${f.recognized[0].seq} again, so the broker dropped it. ` +
      `Your record is stored once, at offset ${range(f.recognized[0].offset, f.recognized[0].last_offset)}.`,
    hint: f => f.copies.length > 0 ? 'You sent it without idempotence, so it is stored twice. Switch *Idempotent* on, and try again.'
      : noResponseLost(f),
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
    hint: f => f.markers.length > 0 ? `This transaction has ended already. ${leftOpen} Then a second record can join.` : f.stored.length > 0 && `This record is in no transaction. ${leftOpen}`,
  }, {
    do: 'Send another record, to Partition *1*.',
    done: f => f.open.length > 1,
    then: () => 'One transaction now contains records in two partitions.',
    hint: f => f.open.length === 0 ? `The transaction has ended. Send to both partitions with *leave open*.` : f.open[0].records > 1 && 'Both records are in the same partition. Choose the other one.',
  }, {
    do: 'Press *Commit* or *Abort*.',
    done: f => f.open.length === 0 && new Set(f.markers.map(partitionName)).size > 1,
    then: f => f.markers.at(-1).state === 'abort' ? 'Both partitions got an abort marker (✕): neither record counts.' : 'Both partitions got a commit marker (✓): both records count.',
  }],
  insight: 'If a producer crashes before it commits, the broker aborts its transaction after a timeout. ' +
    'Each transaction here has a new *epoch*, and the broker rejects requests with an older one.',
  limits: 'Many clients use the older transaction protocol, which keeps the epoch: there, a late request can commit or abort ' +
    'a part of the next transaction.',
}, {
  id: 'read_committed', name: 'read_committed', partitions: 1, shows: ['send', 'transaction', 'read'], demo: 'isolation',
  about: { transaction: true, last_stable_offset: true },
  text: 'Should a consumer get records before their transaction has ended? You decide, with the setting `isolation.level`. With `read_committed`, it waits for the commit.',
  steps: [{
    do: 'Choose Transaction *leave open*, and press *Send*.',
    done: f => f.open.length > 0,
    then: () => 'The record is in the log, and its transaction is open.',
    hint: f => f.stored.length > 0 && `No transaction is open. ${leftOpen}`,
  }, {
    do: 'Choose `read_committed`, and press *Read*.',
    done: f => f.open.length > 0 && f.reader?.isolation === 'read_committed' && !f.reads(f.open[0]),
    then: f => `The consumer waits at the *last stable offset*, ${f.open[0].base}, where the oldest open transaction begins.`,
    hint: f => f.open.length === 0 ? 'The transaction has ended before you read. Send another record with *leave open*.'
      : f.reader?.isolation === 'read_uncommitted' && 'With `read_uncommitted`, the consumer got the record, although it may still be aborted. Choose `read_committed`.',
  }, {
    do: 'Press *Commit*.',
    done: f => f.reader?.isolation === 'read_committed' && f.markers.some(m => m.state === 'commit' && f.reads({ ...m, base: m.offset - 1 })),
    then: () => 'The last stable offset has moved on, and the consumer gets the record.',
    hint: f => f.open.length === 0 && (f.markers.at(-1)?.state === 'abort'
      ? 'The transaction was aborted, so `read_committed` consumers skip its record. Send another one with *leave open*, and commit it.'
      : (f.reader?.isolation !== 'read_committed' || f.reader.ended) &&
        'You have committed, but no `read_committed` consumer is running. Stop any other, choose `read_committed`, and press *Read*.'),
  }],
  insight: 'Keep transactions short: later records wait, too.',
  limits: 'kafka-go and KafkaJS can deliver aborted records despite `read_committed`.',
}, {
  id: 'guarantees', name: 'The three guarantees', partitions: 1, shows: ['send', 'wire'], processor: true, demo: 'one-message',
  about: { group: true, transaction: true },
  text: 'This consumer *processes* a record by writing a result, and *commits* its offset. What if it crashes in between?',
  steps: [{
    do: 'Commit first: *Send*, *Start*, *Commit*, *Crash*.',
    done: f => f.crashes.some(r => r?.lost),
    then: f => `The next consumer starts at the committed offset, after ${f.crashes.find(r => r?.lost).value}. ` +
      'That record is never processed. This is *at most once*.',
    hint: f => f.crashes.at(-1)?.process
      ? 'You processed this record, so it is not lost. Start again and finish it. Then send another, and press only *Commit* and *Crash*.'
      : idleCrash(f),
  }, {
    do: 'Process first: *Send*, *Start*, *Process*, *Crash*. Then *Start*, *Process*, *Commit*.',
    done: f => repeated(f.crashes.findLast(r => r?.process)) && !f.crashes.at(-1)?.lost,
    then: () => 'The offset was not committed, so the record came again, and its result is a duplicate. This is *at least once*.',
    hint: f => f.crashes.at(-1)?.transactional > 0 ? 'Keep transactions for the next step. Press *Crash*, and use *Start*.'
      : f.crashes.at(-1)?.lost && f.crashes.filter(r => r?.lost).length > 1 && 'You committed first again. Press *Process* first.',
  }, {
    do: 'Press *Crash*. Repeat step 2, both times with *Start with transactions*.',
    done: f => f.crashes.some(undone),
    then: () => 'The work ran again, but the first result was aborted. One result was committed with the offset. This is *exactly once*.',
    hint: f => f.crashes.at(-1)?.passed && f.crashes.at(-1).aborted + f.crashes.at(-1).transactional > 0 &&
      'Only one of the two consumers used transactions. Both need *Start with transactions*.',
  }],
  insight: 'It holds for results in Kafka that are read with `read_committed`, and not for an e-mail or a database.',
  limits: 'With the older transaction protocol, a late request can break exactly once.',
}, {
  id: 'share', name: 'Share groups', partitions: 1, shows: ['send'], workers: true, demo: 'share-group',
  text: 'In a share group, workers take single records, as from a queue. The broker locks a record for its worker, ' +
    'and counts the deliveries.',
  steps: [{
    do: 'Press *Start a worker*, *Take a record*, *Send*, and *Accept*.',
    done: f => moved(f, 'accept').length > 0,
    then: () => 'The group is done with this record (✓). No worker gets it again.',
    hint: f => f.stored.length > 0 && f.deliveries.length === 0 ? 'No worker has asked for your record yet. Press *Take a record*.'
      : moved(f, 'reject').length > 0 && 'You rejected the record, so the group gave it up. Send another one, and accept it.',
  }, {
    do: 'Send and take another record, but be too slow: when its lock has expired, take it again.',
    done: f => again(f, 'expire').length > 0,
    then: f => `The record came again: this is delivery ${again(f, 'expire')[0].deliveries}. Another worker could have got it, too.`,
    hint: f => moved(f, 'accept').length > 1 && moved(f, 'expire').length === 0 &&
      'You were in time. Send and take another record, and do nothing for 15 s.',
  }, {
    do: 'Press *Release*, and take it again, until no worker gets it.',
    done: f => givenUp(f).length > 0,
    then: f => `After delivery ${givenUp(f)[0].deliveries}, it was given up.`,
    hint: f => {
      const last = f.deliveries.at(-1)?.action
      if (last === 'accept') return 'You accepted the record, so it is done. Send another one, and press *Release* each time.'
      return last === 'reject' && 'You rejected the record, so it was given up at once. Send another one, and press *Release* instead.'
    },
  }],
  insight: 'By default, a lock lasts 30 s, and a record is delivered at most 5 times. A worker that needs longer ' +
    'can renew its lock.',
}, {
  id: 'failures', name: 'When a broker fails', partitions: 1, shows: ['cluster', 'send'], brokers: 3, demo: 'min-insync',
  text: 'Each partition is stored on several brokers, its replicas. ' +
    'One of them is the leader (♛): producers write to it, and the others copy its log.',
  steps: [{
    do: 'Press *Send*.',
    done: f => f.stored.length > 0,
    then: f => `Broker ${f.partitions[0].leader}, the leader, has stored it. The others copy it.`,
  }, {
    do: 'Press *Kill* on the card with the crown ♛.',
    done: f => f.takeover !== null,
    then: f => `Broker ${f.takeover.leader} is the new leader.`,
    hint: f => f.failed.length > 0 && f.partitions[0].leader >= 0 && !f.failed.includes(f.partitions[0].leader) &&
      `Broker ${f.failed.at(-1)} was only a follower, so nothing changed for producers. Start it again, and kill the one with the crown.`,
  }, {
    do: 'Press *Send* again.',
    done: f => f.takeover !== null && f.stored.some(r => r.leader_epoch >= f.takeover.leader_epoch),
    then: () => 'The new leader continues the log.',
  }, {
    do: 'Press *Start again* on the killed broker.',
    done: f => f.allUp,
    then: () => 'The broker is back, and copies the records that it has missed.',
  }],
  insight: 'With `acks=all`, these brokers acknowledge a record when a majority has it, so the next leader has it, too. ' +
    'Kafka waits for the in-sync replicas instead, which can be the leader alone: there, also set `min.insync.replicas=2`.',
}]

// noResponseLost returns the hint for a learner who has sent a record without losing its response.
const noResponseLost = f => f.answersLost === 0 && (f.sent.at(-1)?.lost
  ? 'The request was lost, so its retry was the first to reach the broker. Click *Lose its response* instead.'
  : f.sent.length > 0 && 'The response arrived, so the producer did not retry. Click *Lose its response* first, and then *Send*.')

const repeated = r => r?.passed && r.results > 1
const undone = r => r?.passed && r.aborted > 0 && r.results === 1 && r.transactional === 1

// idleCrash returns the hint for a crash that came before both steps, or after both.
const idleCrash = f => f.crashes.length > 0 && !f.crashes.at(-1)?.process && !f.crashes.at(-1)?.commit &&
  'This crash did no harm, because it did not come between *Process* and *Commit*. Start again.'

// moved returns the share group events with the given action.
const moved = (f, action) => f.deliveries.filter(e => e.action === action)

// again returns the redeliveries of records that had become available again through the given action.
const again = (f, action) => moved(f, 'fetch').filter(e => moved(f, action).some(back => back.n < e.n && back.offset === e.offset))

// givenUp returns the events of records that were archived after their last allowed delivery.
const givenUp = f => f.deliveries.filter(e => e.state === 'archived' && !['reject', 'gap'].includes(e.action))
