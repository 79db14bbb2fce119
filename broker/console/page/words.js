// The short forms that all panels share. What an event says is in its text, which the server writes.
import { apis, errors } from './names.js'

export const plural = (n, one, many = one + 's') => `${n} ${n === 1 ? one : many}`
export const range = (a, b) => a === b || b === undefined ? `${a}` : `${a}–${b}`
export const partitionName = x => `${x.topic}-${x.partition}`
// isInternal reports whether a topic is one of Kafka's own. The names of users' topics may begin with two underscores too.
export const isInternal = topic => /^__(consumer_offsets|transaction_state|share_group_state|cluster_metadata)$/.test(topic)
export const apiName = key => apis[key] ?? `API ${key}`
export const errorName = code => errors[code]?.[0] ?? `error ${code}`
export const errorMeaning = code => errors[code]?.[1] ?? ''
export const clock = at => at.slice(11, 23)

const longestName = 18 // characters

// short cuts a text that is longer than so many characters.
export const short = (text, most) => text.length > most ? text.slice(0, Math.max(3, most - 1)) + '…' : text

// nameOf is what people call a batch: the key or value of its first record, and how many there are.
export function nameOf(b) {
  const first = b.records?.[0], n = b.last - b.base + 1
  const name = short((first?.key || first?.value) ?? '', longestName)
  return name ? firstOf(name, n) : n > 1 ? plural(n, 'record') : '…'
}

export const firstOf = (name, n) => n > 1 ? `${name} … (${n})` : name

// records counts the records from one offset to another.
export const records = (first, last) => last > first ? `${last - first + 1} records` : 'one record'
// as says who a client has logged in as.
export const as = user => user ? ` as ${user}` : ''

// notable says that an event belongs into the story, which everyday ones would bury. Of
// a marker, the coordinator tells, too; the partition knows where it lies.
export const notable = e => !['request', 'append', 'advance', 'commit'].includes(e.kind) && !usual(e) &&
  !(e.kind === 'marker' && e.offset === undefined)

// usual says that a share group does what it is for. That records come back, or are given up, is worth telling.
const usual = e => ['fetch', 'renew', 'accept', 'gap'].includes(e.action)

// waits says which members of a group wait for which others, a sentence for each pair.
export function waits(group) {
  const members = new Map(group.members.map(m => [m.id, m]))
  const clients = Map.groupBy(group.members, m => m.client)
  const name = m => !m.client ? m.id : clients.get(m.client).length > 1 ? `${m.client} (${m.id.slice(-6)})` : m.client
  return group.members.filter(m => m.waits_for).flatMap(m => [...Map.groupBy(m.waits_for, w => w.member)].map(([owner, parts]) =>
    `${name(m)} waits for ${list(parts.map(partitionName))}, which ${name(members.get(owner))} still has to give up`))
}

// list joins names: "a, b and c".
const list = names => names.length > 1 ? `${names.slice(0, -1).join(', ')} and ${names.at(-1)}` : names[0]
