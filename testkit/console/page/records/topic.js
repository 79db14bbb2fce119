// The header above the table: the size of a topic, the groups that read it, its partitions and settings.
import { h, make } from '../dom.js'
import { href } from './address.js'
import { topicButtons } from './changes.js'
import { byOffsets, bytes, counted, draw, exactly, number, poll, problem, progress, query, table } from './glance.js'
import { onOverview, total } from './nav.js'

const maxGroups = 8 // in the header; the details list all

// showTopic draws the header of a topic, or of all topics if name is ''. It returns a function that stops it.
export function showTopic(element, name) {
  const title = make(h('div', { class: 'title' }, h('h2', {}, name || 'All topics'))), facts = make(h('div', { class: 'facts' }))
  element.append(title, facts)
  draw(facts, h('p', { class: 'soft' }, 'Loading…'))
  if (!name) return onOverview((all, error) => draw(facts, problem(error, all), all && allTopics(all)))
  const buttons = title.appendChild(topicButtons(name))
  let subjects = [], last = null, isListed = false
  function redraw() {
    buttons.hidden = !last?.topic && !isListed
    if (last) draw(facts, problem(last.error, last.topic), last.topic && describe(last.topic, subjects, last.error))
  }
  redraw()
  const stopOverview = onOverview(all => {
    isListed = Boolean(all?.topics.some(t => t.name === name))
    subjects = all?.subjects.filter(s => s.name === `${name}-key` || s.name === `${name}-value`) ?? []
    redraw()
  })
  const { stop } = poll(() => `api/topic?${query({ name })}`, (topic, error) => {
    last = { topic, error }
    redraw()
  })
  return () => {
    stop()
    stopOverview()
  }
}

function allTopics(all) {
  const topics = all.topics.filter(t => !t.internal)
  const sums = { records: total(topics, 'records'), count: total(topics, 'count'), bytes: total(topics, 'bytes') }
  return h('p', { class: 'soft' }, size(sums, counted(topics.length, 'topic')))
}

const size = ({ records, count, bytes: stored }, parts) => [
  count >= 0 ? h('span', { title: exactly }, counted(count, 'record')) : h('span', { title: byOffsets },
    records < 0 ? 'Number of records unknown' : `${records > 0 ? 'At most ' : ''}${counted(records, 'record')}`),
  ` · ${parts} · ${stored < 0 ? 'size unknown' : bytes(stored)}`,
]

function describe(topic, subjects, error) {
  const settings = topic.settings ?? [], groups = topic.groups ?? []
  const compacted = settings.some(s => s.name === 'cleanup.policy' && s.value.includes('compact'))
  const link = g => h('a', { href: href({ group: g.name }) }, g.name)
  return [
    h('p', { class: 'soft', 'data-key': 'size' },
      size(topic, counted(topic.partitions, 'partition')), compacted && ' · compacted',
      subjects.map(s => [' · schema ', h('a', { href: href({ subject: s.name }) }, s.name)])),
    topic.two_replicas && twoReplicas(),
    h('p', { class: 'readers-of', 'data-key': 'groups' },
      groups.length > 0 && h('span', { class: 'soft' }, 'Groups: '),
      groups.slice(0, maxGroups).map(g => h('span', { 'data-key': `:${g.name}` }, link(g), ' ', progress(g, error), ' ')),
      groups.length > maxGroups && h('span', { class: 'soft' }, `and ${number(groups.length - maxGroups)} more`),
      !topic.all_groups ? h('span', { class: 'note' }, 'Some groups may be missing.')
        : !groups.length && h('span', { class: 'soft' }, 'No group has offsets or members in this topic.')),
    h('details', { 'data-key': 'details' }, h('summary', {}, 'Partitions and settings', changed(settings)),
      h('p', { class: 'soft' }, 'A partition can have fewer records than end minus start, because transaction markers ',
        'and compacted records have offsets too. The size is that of one replica.'),
      table('Partitions', ['Partition', 'Start#', 'End#', 'Size#', 'Leader', 'Replicas', 'In sync'],
        (topic.logs ?? []).map(l => partition(topic, l))),
      groups.length > maxGroups && table('Groups of the topic', ['Group', 'Lag'], groups.map(g => [link(g), progress(g, error)])),
      topic.warnings?.map(text => h('p', { class: 'note' }, `Not known: ${text}`)),
      settings.length > 0 && table('Settings', ['Setting', 'Value', 'Source'], settings.map(s =>
        [s.changed ? h('b', {}, s.name) : s.name, h('span', { class: 'mono' }, s.value),
          s.changed ? 'set for this topic' : h('span', { class: 'soft' }, 'default')]))),
  ]
}

const twoReplicas = () => h('p', { class: 'note', 'data-key': 'two-replicas' },
  'Unlike in Kafka, a partition with two replicas stops when either of its brokers stops. Use three replicas. ',
  'Or, with at least three brokers, set ', h('code', {}, 'unclean.leader.election.enable=true'), ' and ',
  h('code', {}, 'min.insync.replicas=1'), ', which can lose records.')

function changed(settings) {
  const n = settings.filter(s => s.changed).length
  return n > 0 && h('span', { class: 'soft' }, ` (${counted(n, 'setting')} changed)`)
}

const partition = (topic, l) => [
  h('a', { href: href({ topic: topic.name, partition: l.partition }) }, `Partition ${l.partition}`),
  number(l.start),
  [number(l.end), l.lso >= 0 && l.lso < l.end && h('div', { class: 'note' }, `open transaction from ${number(l.lso)}`)],
  bytes(l.bytes), l.leader < 0 ? h('span', { class: 'bad' }, 'none') : l.leader, (l.replicas ?? []).join(', '), (l.isr ?? []).join(', '),
]
