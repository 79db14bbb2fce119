// Formatting helpers that all panels share. The description of an event is in its field text, which the server writes.
import { apis, errors } from './names.js'

export const plural = (n, one, many = one + 's') => `${n} ${n === 1 ? one : many}`
export const range = (a, b) => a === b || b === undefined ? `${a}` : `${a}–${b}`
export const partitionName = x => `${x.topic}-${x.partition}`
// isInternal reports whether a topic is one of Kafka's own. The names of users' topics may begin with two underscores too.
export const isInternal = topic => /^__(consumer_offsets|transaction_state|share_group_state|cluster_metadata)$/.test(topic)
// isOfChecker reports whether a name looks like those of oncelog conformance and oncelog verify. Lists that are cut have them last.
export const isOfChecker = name => /^oncelog-([0-9a-f]{8}|verify-[0-9a-f]+)-/.test(name)
export const apiName = key => apis[key] ?? `API ${key}`
export const errorName = code => errors[code]?.[0] ?? `error ${code}`
export const errorMeaning = code => errors[code]?.[1] ?? ''
export { clock } from './times.js'

const longestName = 18 // characters

// short truncates a text to the given number of characters, with an ellipsis.
export const short = (text, most) => text.length > most ? text.slice(0, Math.max(3, most - 1)) + '…' : text

/**
 * shortName cuts a name in the middle, because the names of instances differ at their ends: consumer-1, consumer-2.
 * @type {(name: string, most: number) => string}
 */
export function shortName(name, most) {
  const kept = Math.max(3, Math.floor(most) - 1), tail = Math.ceil(kept / 4)
  return name.length > kept + 1 ? `${name.slice(0, kept - tail)}…${name.slice(-tail)}` : name
}

// nameOf returns the label of a batch: the key or value of its first record, and the number of records.
export function nameOf(b) {
  const first = b.records?.[0], n = b.last - b.base + 1 - (b.compacted ?? 0)
  const name = short((first?.key || first?.value) ?? '', longestName)
  return name ? firstOf(name, n) : n > 1 ? plural(n, 'record') : '…'
}

export const firstOf = (name, n) => n > 1 ? `${name} +${n - 1} more` : name

// records returns the number of records from one offset to another, in words.
export const records = (first, last) => last > first ? `${last - first + 1} records` : 'one record'
// as returns the suffix that names a client's user, or '' without a login.
export const as = user => user ? ` as ${user}` : ''

// notable reports whether an event belongs in the story, which routine events would bury. Both the coordinator and the partition report
// a marker; only the partition's event, which has the offset, counts.
export const notable = e => !['request', 'append', 'advance', 'commit', 'strict', 'registry'].includes(e.kind) && !usual(e) &&
  !(e.kind === 'marker' && e.offset === undefined)

// usual reports whether an event is routine for a share group. Records that are released or given up are worth showing.
const usual = e => ['fetch', 'renew', 'accept', 'gap'].includes(e.action)

// waits returns one sentence for each pair of group members in which one waits for the other's partitions.
export function waits(group) {
  const members = new Map(group.members.map(m => [m.id, m]))
  const clients = Map.groupBy(group.members, m => m.client)
  const name = m => !m.client ? m.id : clients.get(m.client).length > 1 ? `${m.client} (${m.id.slice(-6)})` : m.client
  return group.members.filter(m => m.waits_for).flatMap(m => [...Map.groupBy(m.waits_for, w => w.member)].map(([owner, parts]) =>
    `${name(m)} waits for ${list(parts.map(partitionName))}, which ${name(members.get(owner))} still has to give up`))
}

// list joins names: "a, b and c".
export const list = names => names.length > 1 ? `${names.slice(0, -1).join(', ')} and ${names.at(-1)}` : names[0]
