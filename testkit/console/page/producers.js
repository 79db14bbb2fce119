// Knows the client that wrote each batch, and assigns each client a color that all panels share. A color never changes once assigned.
// It only supports the client's name, since there can be more clients than colors.
import { demoOf } from './demotopics.js'
import { partitionName } from './words.js'

const colors = 8
const maxWriters = 20000

const given = new Map() // by demo run ('' for the user's own topics), then by client
const writers = new Map() // the client of each batch, by partition and offset
const users = new Map() // likewise its user, if it has logged in
const owners = new Map() // by producer id: each client that used it, with its first epoch, its user and its demo run

// meet records the writer of the batch in an append event. Every window gets events in the same order, so clients get the same looks in
// each.
export function meet(e) {
  if (e.kind !== 'append' || !e.client) return
  keep(writers, e, e.client)
  if (e.principal) keep(users, e, e.principal)
  const run = runOf(e.topic)
  if (e.pid >= 0) own(e, run)
  lookOfClient(e.client, run)
}

// forgetWriters drops the writers of a topic's batches, or all that is known if topic is ''.
export function forgetWriters(topic) {
  if (!topic) for (const map of [given, writers, users, owners]) map.clear()
  for (const map of [writers, users]) for (const key of map.keys()) if (key.replace(/-\d+\/\d+$/, '') === topic) map.delete(key)
}

// own records which client uses a producer id, and from which epoch. Most clients get a new epoch with each transaction.
function own(e, run) {
  if (!owners.has(e.pid)) owners.set(e.pid, [])
  const all = owners.get(e.pid), last = all.at(-1)
  if (!last || last.client !== e.client && last.epoch < e.epoch) all.push({ epoch: e.epoch, client: e.client, user: e.principal, run })
}

// ownerOf returns the client that used a producer id in an epoch. A marker may have a newer epoch than all records of its transaction.
export const ownerOf = (pid, epoch = 0) => owners.get(pid)?.findLast(one => one.epoch <= epoch) ?? owners.get(pid)?.[0]

function keep(of, e, name) {
  of.set(`${partitionName(e)}/${e.offset}`, name)
  if (of.size > maxWriters) of.delete(of.keys().next().value)
}

const runOf = topic => demoOf(topic)?.run ?? ''

// writerOf returns the client that wrote a batch, or '' if it is unknown.
export const writerOf = (p, b) => writers.get(`${p.name}/${b.base}`) ?? ownerOf(b.pid, b.epoch)?.client ?? ''

// userOf returns the user of the client that wrote a batch, or '' if it did not log in.
export const userOf = (p, b) => users.get(`${p.name}/${b.base}`) ?? ownerOf(b.pid, b.epoch)?.user ?? ''

// lookOf returns the CSS class of a batch's color.
export function lookOf(p, b) {
  const client = writerOf(p, b)
  return client ? lookOfClient(client, runOf(p.topic)) : look(b.pid, b.epoch)
}

// look returns the CSS class of a producer id: that of its client, if it is known. Without both, a writer is gray.
export function look(pid, epoch) {
  if (!(pid >= 0)) return 'hue-none'
  const owner = ownerOf(pid, epoch)
  return owner ? lookOfClient(owner.client, owner.run) : classOf(pid + Math.floor(pid / idsAtOnce) * 3)
}

const idsAtOnce = 1000 // brokers allocate producer ids in blocks

// lookOfClient returns the CSS class of a client: the color derived from its name, or the next free one while there is any.
export function lookOfClient(client, run = '') {
  if (!client) return 'hue-none'
  if (!given.has(run)) given.set(run, new Map())
  const known = given.get(run)
  if (!known.has(client) && known.size < colors) {
    const taken = new Set(known.values())
    let n = sumOf(client)
    while (taken.has(classOf(n))) n++
    known.set(client, classOf(n))
  }
  return known.get(client) ?? classOf(sumOf(client))
}

const classOf = n => `hue-${n % colors}`

const sumOf = name => [...name].reduce((sum, letter) => (sum * 31 + letter.codePointAt(0)) % 65521, 7)
