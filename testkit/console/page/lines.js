// @ts-check
// Turns events into the lines of “What happened”. Routine series, such as the steps of one rebalance, become one line, and members of
// groups are named by their client ids.
import { plural } from './words.js'
/** @import { Event, Group } from './types.js' */

/**
 * @typedef {object} Line
 * @property {string} text
 * @property {Event[]} events one event, or the steps of a series, oldest first
 */

const fewElections = 2 // more elections in a row are one line
const maxCauses = 2

/**
 * linesOf returns the lines for events, in the order of their last events.
 * @param {Event[]} events
 * @returns {Line[]}
 */
export function linesOf(events) {
  /** @type {Event[][]} */
  const series = []
  /** @type {Map<string | undefined, Event[]>} */
  const rebalances = new Map() // the newest of each group
  events.forEach((e, i) => {
    const rebalance = isOfMembers(e) ? rebalances.get(e.group) : undefined
    if (rebalance && continues(last(rebalance), e)) rebalance.push(e)
    else if (e.kind === 'leader' && events[i - 1]?.kind === 'leader') last(series).push(e)
    else {
      series.push([e])
      if (isOfMembers(e)) rebalances.set(e.group, last(series))
    }
  })
  return series
    .flatMap(steps => (steps[0].kind === 'leader' && steps.length <= fewElections ? steps.map(e => [e]) : [steps]))
    .sort((a, b) => last(a).n - last(b).n)
    .map(steps => ({ events: steps, text: textOf(steps) }))
}

/** @type {<T>(list: T[]) => T} */
const last = list => list[list.length - 1]

/**
 * isOfMembers reports whether an event is about the state or the members of a group. With a topic, it is about a start offset.
 * @param {Event} e
 */
const isOfMembers = e => e.kind === 'group' && !e.topic

/** @param {string | undefined} state of a group */
const isSettled = state => state === 'Stable' || state === 'Empty' || state === 'Dead'

/**
 * continues reports whether e belongs to the same rebalance as the previous event of its group. The removal of a member precedes the
 * change of state that it causes. In the newer protocols, partitions can still move when the group is stable.
 * @param {Event} previous
 * @param {Event} e
 */
function continues(previous, e) {
  if (previous.action || !isSettled(previous.state) || !isSettled(e.from)) return true
  return e.generation === previous.generation && Boolean(e.assigned || / (must give|has given) up /.test(e.text))
}

/** @param {Event[]} steps */
function textOf(steps) {
  const [first] = steps
  if (steps.length === 1) return first.text
  if (first.kind === 'leader') return `${plural(new Set(steps.map(e => `${e.topic} ${e.partition}`)).size, 'partition')} got a leader`
  const causes = steps.filter(e => e === first || e.action || joiner(e)).map(causeOf)
  const more = causes.length > maxCauses ? `, and ${causes.length - maxCauses} more` : ''
  return `Group ${first.group}${outcomeOf(last(steps))}: ${causes.slice(0, maxCauses).join(', ')}${more}`
}

/** @param {Event} e the newest step of a rebalance */
function outcomeOf(e) {
  if (e.action) return ''
  return { Stable: ' rebalanced', Empty: ' is empty', Dead: ' is gone' }[e.state ?? ''] ?? ' is rebalancing'
}

/** @param {Event} e */
const joiner = e => /^member (.+?) joins\b/.exec(e.reason ?? '')?.[1]

/** @param {Event} e */
function causeOf(e) {
  if (e.action === 'leave') return `member ${e.member} left`
  return joiner(e) ? `member ${joiner(e)} joined` : (e.reason ?? e.text)
}

const uuid = '[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}'

// The classic protocol appends a UUID to the client id. In the newer ones, the id is a UUID, which most clients write in base64.
const classicId = new RegExp(`(?<=[^\\s"])-${uuid}`, 'g')
const anySuffix = new RegExp(`-${uuid}`, 'g')
const suffixLength = 37
const newerId = new RegExp(`(?<![\\w+/-])(?:${uuid}|[\\w+/-]{22}(?:==)?)(?![\\w+/-])`, 'g')
const endsOfMembers = new RegExp(`(?<=(?:member|place of|joins as) "?[^:;,"]*?)${classicId.source}|${classicId.source}(?= assigns)`, 'g')

/**
 * withoutMemberIds returns a function that replaces the ids of members in the text of an event by their client ids. It leaves other
 * names alone, since those of topics and groups may contain UUIDs too.
 * @param {Event[]} events
 * @param {Group[]} groups
 * @returns {(text: string) => string}
 */
export function withoutMemberIds(events, groups) {
  /** @type {Map<string, string>} */
  const clients = new Map(groups.flatMap(g => g.members.map(m => [m.id, m.client])))
  for (const e of events) if (e.member && !clients.get(e.member)) clients.set(e.member, e.client ?? '')
  /** @type {(id: string, at: number, text: string) => string} */
  const name = (id, at, text) => clients.get(id) || (clients.has(id) || text.endsWith('member ', at) ? `${id.slice(0, 6)}…` : id)
  const known = new Map([...clients.keys(), ...events.map(e => joiner(e) ?? '')].map(id => [id.slice(-suffixLength), id]))
  /** @type {(suffix: string, at: number, text: string) => string} */
  const unlessKnown = (suffix, at, text) => {
    const id = known.get(suffix)
    return id && id !== suffix && text.endsWith(id, at + suffixLength) ? '' : suffix
  }
  return text =>
    text
      .replace(newerId, name) // first, because a client id without its UUID can look like one
      .replace(endsOfMembers, '')
      .replace(anySuffix, unlessKnown)
}
