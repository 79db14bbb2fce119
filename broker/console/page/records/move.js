// The dialog that moves the offsets of a group. It shows what would happen before anything changes.
import { h, make, show } from '../dom.js'
import { ask } from '../server.js'
import { choice, labeled, openDialog, paragraph, row } from './dialog.js'
import { counted } from './glance.js'
import { overview, refresh } from './nav.js'

const minute = 60_000, maxRows = 50
const targets = [
  [`${15 * minute}`, 'The last 15 minutes'], [`${60 * minute}`, 'The last hour'], [`${24 * 60 * minute}`, 'The last 24 hours'],
  ['time', 'From a time on'], ['offset', 'From an offset on'], ['start', 'Everything, from the start'], ['end', 'Nothing: skip to the end'],
]
const columns = ['Partition', 'Offset now', 'New offset']

export async function moveGroup(name) {
  const [group, cluster] = await Promise.all([ask('GET', `api/group?${new URLSearchParams({ name })}`), overview()])
  const partitions = group.offsets ?? [], own = [...new Set(partitions.map(p => p.topic))]
  const committed = new Map(partitions.map(p => [`${p.topic}:${p.partition}`, p.committed]))
  const others = cluster.topics.filter(topic => !topic.internal && !own.includes(topic.name)).map(topic => topic.name)
  const all = own.length > 1 ? [['', `All ${own.length} topics of the group`]] : []
  const topic = choice([...all, ...[...own, ...others].map(one => [one, one])]), target = choice(targets, `${60 * minute}`)
  const time = make(h('input', { type: 'datetime-local', step: 1 })), offset = make(h('input', { type: 'number', min: 0, value: 0 }))
  const timeField = labeled('Local time', time), offsetField = labeled('Offset in each partition', offset)
  const preview = make(h('div', { class: 'preview', 'aria-live': 'polite' })), opened = Date.now()
  time.value = new Date(opened - 60 * minute - new Date().getTimezoneOffset() * minute).toISOString().slice(0, 19)

  function request() {
    let to = /^\d/.test(target.value) ? `@${opened - Number(target.value)}` : target.value
    if (to === 'time' && !time.value || to === 'offset' && !offset.value) throw new Error(`Enter the ${to}.`)
    if (to === 'time') to = `@${new Date(time.value).getTime()}`
    if (to === 'offset') to = offset.value
    return { group: name, topics: topic.value ? [topic.value] : own, to }
  }

  let asked = 0 // so that a late response is not shown
  async function update() {
    timeField.hidden = target.value !== 'time'
    offsetField.hidden = target.value !== 'offset'
    const mine = ++asked
    try {
      const positions = await ask('POST', 'api/group/offsets', { ...request(), preview: true })
      if (mine === asked) show(preview, effect(positions, committed), table(positions, committed))
    } catch (error) {
      if (mine === asked) show(preview, h('p', { class: 'bad' }, error.message))
    }
  }

  async function submit() {
    const positions = await ask('POST', 'api/group/offsets', request())
    refresh()
    return [`The offsets of ${name} were moved. When its consumers start, they read from there. `, summary(positions, committed, 'moved')]
  }

  const members = group.members > 0 && paragraph({ class: 'note' },
    `${name} has members. Stop its consumers first: Kafka moves only a group without members.`)
  const fields = [members, row(labeled('Read again', target), timeField, offsetField, labeled('Of', topic, { class: 'wide' })), preview]
  openDialog({ title: `Move the offsets of ${name}`, fields, action: 'Move the offsets', submit }).addEventListener('change', update)
  update()
}

// distance is how far a partition moves: negative is back. It is null if the group has no offset there.
function distance(position, committed) {
  const before = committed.get(`${position.topic}:${position.partition}`) ?? -1
  return before < 0 ? null : position.offset - before
}

function summary(positions, committed, verb) {
  const steps = positions.map(position => distance(position, committed))
  const sum = sign => steps.reduce((total, step) => total + Math.max(sign * step, 0), 0)
  const parts = [sum(-1) > 0 && `back by ${counted(sum(-1), 'offset')}`, sum(1) > 0 && `forward by ${counted(sum(1), 'offset')}`]
    .filter(Boolean)
  if (parts.length === 0) return steps.includes(null) ? '' : 'The group is there already.'
  return `The group ${verb} ${parts.join(', and ')}.`
}

function effect(positions, committed) {
  const skips = positions.some(position => distance(position, committed) > 0)
  return h('p', {}, summary(positions, committed, 'moves'),
    skips && h('strong', { class: 'note' }, ' Where it moves forward, it never reads the records in between.'))
}

function table(positions, committed) {
  const cell = text => h('td', { class: 'num' }, text)
  const line = position => {
    const step = distance(position, committed)
    return h('tr', {}, h('td', {}, position.topic), cell(position.partition), cell(step === null ? 'none' : position.offset - step),
      cell(position.offset))
  }
  return [
    h('table', {},
      h('thead', {}, h('tr', {}, h('th', {}, 'Topic'), columns.map(text => h('th', { class: 'num' }, text)))),
      h('tbody', {}, positions.slice(0, maxRows).map(line))),
    positions.length > maxRows && h('p', { class: 'soft' }, `and ${counted(positions.length - maxRows, 'more partition')}`),
  ]
}
