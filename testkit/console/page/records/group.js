// One group: its lag by partition, and its members.
import { h, make } from '../dom.js'
import { href } from './address.js'
import { groupButtons } from './changes.js'
import { counted, draw, lagOf, number, poll, problem, progress, query, table } from './glance.js'

const statusInterval = 4000 // in ms; each request reads the ends of the logs
const kinds = { classic: 'Consumer group (classic protocol)', consumer: 'Consumer group (KIP-848)', share: 'Share group' }

// showGroup draws a group into element and keeps it current. It returns a function that stops it.
export function showGroup(element, name) {
  const title = make(h('div', { class: 'title' }, h('h2', {}, name))), facts = make(h('div', { class: 'facts' }))
  title.append(groupButtons(name))
  element.append(title, facts)
  draw(facts, h('p', { class: 'soft' }, 'Loading…'))
  let group = null, error = null, status = ''
  const redraw = () => draw(facts, problem(error, group), group && describe(group, error, status))
  const overview = poll(() => `api/group?${query({ name })}`, (latest, failure) => {
    if (group && latest?.progress !== group.progress) { // the sentence would contradict the new lag
      status = ''
      statuses.now()
    }
    group = latest
    error = failure
    redraw()
  })
  const statuses = poll(() => `api/why?${query({ about: `group:${name}` })}`, (answers, failure) => {
    const unknown = failure ?? answers[0].error
    status = unknown ? `What the group is waiting for is not known: ${unknown}` : answers[0].text
    if (group) redraw()
  }, statusInterval)
  return () => [overview, statuses].forEach(p => p.stop())
}

function describe(group, error, status) {
  const offsets = group.offsets ?? [], clients = group.clients ?? [], share = group.type === 'share'
  const members = group.members < 0 ? 'members unknown' : group.members ? counted(group.members, 'member') : 'no members'
  return [
    h('p', { 'data-key': 'summary' }, progress(group, error),
      h('span', { class: 'soft' }, ` · ${members} · ${kinds[group.type] ?? group.type}${group.state ? ` · state ${group.state}` : ''}`)),
    !error && h('p', { 'data-key': 'status' }, status || 'Checking what the group is waiting for…'),
    h('h3', { 'data-key': 'offsets' }, 'Offsets'),
    group.error ? h('p', { class: 'note' }, `The offsets are not known: ${group.error}`)
      : !offsets.length ? h('p', { class: 'soft' }, 'It has no committed offsets and no assigned partitions.') : [
        table('Offsets', ['Topic', 'Partition#', share ? 'Start offset#' : 'Committed#', 'End#', 'Lag#', 'Client', 'Note'],
          offsets.map(row)),
        h('p', { class: 'soft small' }, share ? 'The group is done with all records before its start offset, or began after them. '
          : 'The committed offset is the next one that the group reads. It does not prove that earlier records were processed. ',
        offsets.some(o => o.lag > 0 && !o.exact_lag) && 'A lag with ≤ can include markers, aborted records and compacted records.'),
      ],
    h('h3', { 'data-key': 'members' }, 'Members'),
    clients.length ? table('Members', ['Client', 'Partitions', 'Member id'],
      clients.map(m => [m.client, assignment(m), h('span', { class: 'mono soft' }, m.id)]))
      : h('p', { class: group.members < 0 ? 'note' : 'soft' },
        group.members < 0 ? 'The coordinator did not describe the members.' : 'No consumer is in the group now.'),
  ]
}

function row(o) {
  const { topic, partition } = o, next = Math.max(o.committed, o.start)
  const committed = o.committed < 0 ? 'none' : number(o.committed), note = notes(o).filter(Boolean).join(' ')
  return [
    h('a', { href: href({ topic }) }, topic), partition,
    o.lag > 0 ? h('a', { href: href({ topic, partition, offset: next }), title: 'Show the next record' }, committed) : committed,
    number(o.end),
    o.committed < 0 ? '–' : h('span', { class: o.lag ? 'note behind' : null }, lagOf(o)),
    (o.clients ?? []).join(', '), note && h('span', { class: 'soft' }, note),
  ]
}

function notes(o) {
  if (o.end < 0) return ['The end of the log is not known.']
  if (o.committed < 0) return [o.end > o.start ? 'No commit here yet.' : 'The partition is empty.']
  const held = (o.records ?? []).filter(r => r.state === 'acquired').reduce((sum, r) => sum + r.last - r.first + 1, 0)
  return [
    o.committed > o.end && 'The offset is beyond the end of the log.',
    o.committed < o.start &&
      `Not counted: ${counted(o.start - o.committed, 'offset')} deleted before the group committed that far.`,
    o.skipped > 0 && `Not counted: ${o.exact_lag || o.lag === 0 ? '' : 'at least '}${counted(o.skipped, 'offset')} ` +
      'with a transaction marker, or with an aborted or compacted record.',
    o.blocked && 'read_committed consumers wait for an open transaction.',
    held > 0 && `Members hold ${o.more ? 'at least ' : ''}${counted(held, 'record')}.`,
  ]
}

const assignment = member => [...Map.groupBy(member.assignment, p => p.topic)]
  .map(([topic, parts]) => `${topic}: ${parts.map(p => p.partition).join(', ')}`).join('; ') || 'none'
