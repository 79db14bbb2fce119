// The texts on the arrows of a request and its response. They contain only what the broker's events report.
import { apiName, errorName, nameOf, partitionName, range } from './words.js'

const everything = { producer: true, transaction: true }
const ends = { PrepareCommit: 'commit', PrepareAbort: 'abort' }

// requestOf returns the label of an exchange's request, with the numbers that the scene is about.
export function requestOf(view, x) {
  const api = apiName(x.api), commits = x.events.filter(e => e.kind === 'commit' && e.offset >= 0)
  const where = e => commits.length > 1 ? ` in partition ${e.partition}` : ''
  // With the current transaction protocol, the event of an accepted EndTxn has the next epoch, and not that of the request.
  const refused = x.events.find(e => e.kind === 'refused' && e.epoch >= 0)
  const numbers = api === 'Produce' && x.batch ? numbersOf(x.batch, view.scene?.about ?? everything) : [
    api === 'EndTxn' && ends[x.events.find(e => e.kind === 'transaction')?.state],
    ...commits.map(e => `offset ${e.offset}${where(e)}`),
    refused && `epoch ${refused.epoch}`,
  ]
  return [api + subjectOf(view, x), numbers.filter(Boolean).join(', ')].filter(Boolean).join(': ')
}

const numbersOf = (batch, about) => batch.pid >= 0 ? [
  (about.producer || about.transaction && batch.txid) && `epoch ${batch.epoch}`,
  about.producer && batch.seq >= 0 && `sequence ${range(batch.seq, batch.last_seq)}`,
] : []

// responseOf returns the label of an exchange's response.
export function responseOf(x) {
  if (x.code) return errorName(x.code) + (x.batch?.want_seq >= 0 ? `: expected ${x.batch.want_seq}` : '')
  if (x.batch?.offset >= 0) {
    const { kind, offset, last_offset: last } = x.batch
    return `${kind === 'duplicate' ? 'already stored' : 'ok'}, ${last > offset ? 'offsets' : 'offset'} ${range(offset, last)}`
  }
  const granted = /^InitProducer/.test(apiName(x.api)) && x.events.findLast(e => e.kind === 'transaction')
  return granted ? `ok, epoch ${granted.epoch}` : 'ok'
}

// subjectOf returns what a request is about: the name of its records, or else its transaction or group.
function subjectOf(view, x) {
  const named = x.events.find(e => e.txid || e.group)
  const words = x.batch ? [!view.scene && partitionName(x.batch), recordOf(view, x)] : [!view.scene && (named?.txid || named?.group)]
  return words.filter(Boolean).map(word => ` ${word}`).join('')
}

// recordOf returns the name of a request's batch. If the batch never reached a log, the name comes from the demo or the
// lesson that sent it.
function recordOf(view, x) {
  if (apiName(x.api) !== 'Produce') return ''
  const { offset, leader_epoch, pid, epoch, seq } = x.batch
  const same = b => pid >= 0 ? b.pid === pid && b.epoch === epoch && b.seq === seq : b.base === offset && b.leader_epoch === leader_epoch
  const batch = view.partitions().find(p => p.name === partitionName(x.batch))?.batches.find(same)
  return batch?.records ? nameOf(batch) : view.run?.sentBy(x.client, x.at) ?? view.scene?.sentIn?.(x) ?? ''
}
