// The dialog that moves the offsets of a group. It shows what would happen before anything changes.
import { h, make, show } from '../dom.js'
import { ask } from '../server.js'
import { button, choice, labeled, openDialog, paragraph, row, setOptions } from './dialog.js'
import { counted } from './glance.js'
import { overview, refresh } from './nav.js'
import { dayOf, timeOf } from './text.js'

const minute = 60_000, maxRows = 50
// A numeric target is a duration in ms. These only move a group back, so that "read again" never skips a record.
const targets = [
  [`${15 * minute}`, 'Read the last 15 minutes again'], [`${60 * minute}`, 'Read the last hour again'],
  [`${24 * 60 * minute}`, 'Read the last 24 hours again'], ['start', 'Read everything again'],
  ['time', 'Go to a time'], ['offset', 'Go to an offset'], ['end', 'Skip to the end'],
]

const describe = name => ask('GET', `api/group?${new URLSearchParams({ name })}`)
const commit = (group, offsets) => ask('POST', 'api/group/offsets', { group, offsets }).finally(refresh)

export async function moveGroup(name) {
  const [group, cluster] = await Promise.all([describe(name), overview()])
  const form = moveForm(group, cluster), preview = make(h('div', { class: 'preview', 'aria-live': 'polite' }))
  let asked = 0, skips = 0 // asked numbers the requests, so that a stale response is not shown

  async function update() {
    const mine = ++asked
    try {
      const request = form.request(), moves = await plan(name, request)
      if (mine !== asked) return
      show(preview, effect(moves, request), table(moves))
      skips = distance(moves, 1)
      const action = dialog.querySelector('.submit')
      action.textContent = skips > 0 ? `Skip ${counted(skips, 'offset')}` : 'Move the offsets'
      action.className = skips > 0 ? 'submit danger' : 'submit main'
    } catch (error) {
      if (mine === asked) show(preview, h('p', { class: 'bad' }, error.message))
    }
  }

  async function submit() {
    const moves = await plan(name, form.request()), changed = moves.filter(move => move.to !== move.from)
    if (distance(moves, 1) > skips) {
      await update()
      throw new Error('Nothing was changed, because the group would skip more than was shown. Check it, and press again.')
    }
    if (changed.length === 0) return 'Nothing was changed: the group stays where it is in each partition.'
    await commit(name, changed.map(({ topic, partition, to }) => ({ topic, partition, offset: to })))
    if (changed.every(move => move.from !== null)) dialog.querySelector('.buttons').prepend(undoButton(name, changed, dialog))
    return `The offsets of ${name} were moved. When its consumers start, they read from there.`
  }

  const members = group.members > 0 && paragraph({ class: 'note' },
    `${name} has members. Stop its consumers first: Kafka moves only a group without members.`)
  const fields = [members, form.element, preview]
  const dialog = openDialog({ title: `Move the offsets of ${name}`, fields, action: 'Move the offsets', submit })
  dialog.addEventListener('change', update)
  update()
}

function moveForm(group, cluster) {
  const own = [...new Set(group.offsets?.map(p => p.topic))], opened = Date.now()
  const others = cluster.topics.filter(topic => !topic.internal && !own.includes(topic.name)).map(topic => topic.name)
  const all = own.length > 1 ? [['', `All ${own.length} topics of the group`]] : []
  const topic = choice([...all, ...[...own, ...others].map(one => [one, one])]), target = choice(targets, `${60 * minute}`)
  const time = make(h('input', { type: 'datetime-local', step: 1 })), offset = make(h('input', { type: 'number', min: 0, value: 0 }))
  const timeField = labeled('Local time', time), offsetField = labeled('Offset', offset), partition = choice([])
  time.value = new Date(opened - 60 * minute - new Date().getTimezoneOffset() * minute).toISOString().slice(0, 19)

  function followTopic() {
    const count = cluster.topics.find(one => one.name === topic.value)?.partitions ?? 0
    setOptions(partition, [['', 'All'], ...Array.from({ length: count }, (_, i) => [`${i}`, `${i}`])])
    partition.disabled = !topic.value
  }
  topic.addEventListener('change', followTopic)
  followTopic()

  function request() {
    const only = partition.value === '' ? null : Number(partition.value)
    const kind = target.value, onlyBack = /^\d/.test(kind), topics = topic.value ? [topic.value] : own
    timeField.hidden = kind !== 'time'
    offsetField.hidden = kind !== 'offset'
    if (kind === 'time' && !time.value || kind === 'offset' && !offset.value) throw new Error(`Enter the ${kind}.`)
    if (!onlyBack && kind !== 'time') return { topics, only, to: kind === 'offset' ? offset.value : kind }
    const since = onlyBack ? opened - Number(kind) : new Date(time.value).getTime()
    return { topics, only, to: `@${since}`, since, onlyBack }
  }
  const place = [labeled('Topic', topic, { class: 'wide' }), labeled('Partition', partition)]
  return { element: row(labeled('What to do', target), timeField, offsetField, ...place), request }
}

// plan returns, for each partition, the group's offset (from), the new one (to), and the first that it may still read (next).
// Without a commit, from is null, and next is the oldest offset: that is where consumers with auto.offset.reset=earliest begin.
async function plan(name, { topics, only, to, onlyBack }) {
  const resolve = target => ask('POST', 'api/group/offsets', { group: name, topics, to: target, preview: true })
  const [positions, oldest] = await Promise.all([resolve(to), resolve('start')]), group = await describe(name)
  if (group.error) throw new Error(`The offsets of the group are not known: ${group.error}`)
  const committed = new Map(group.offsets?.filter(p => p.committed >= 0).map(p => [`${p.topic}:${p.partition}`, p.committed]))
  const starts = new Map(oldest.map(p => [`${p.topic}:${p.partition}`, p.offset]))
  return positions.filter(p => only === null || p.partition === only).map(({ topic, partition, offset }) => {
    const from = committed.get(`${topic}:${partition}`) ?? null, next = Math.max(from ?? 0, starts.get(`${topic}:${partition}`) ?? 0)
    const kept = onlyBack && next < offset
    return { topic, partition, from, next, to: kept ? from : offset, kept }
  })
}

// distance sums the moves in one direction: 1 is forward, and -1 back.
const distance = (moves, sign) => moves.reduce((sum, { next, to, kept }) => sum + (kept ? 0 : Math.max(sign * (to - next), 0)), 0)

function effect(moves, { since }) {
  const back = distance(moves, -1), forward = distance(moves, 1)
  const kept = moves.filter(move => move.kept && move.from !== null).length, unset = moves.filter(move => move.to === null).length
  return h('p', {},
    since !== undefined && `The target in each partition is its first record at or after ${dayOf(since)} ${timeOf(since).slice(0, 8)}. `,
    back > 0 && `The group moves back by ${counted(back, 'offset')}. `,
    kept > 0 && `In ${counted(kept, 'partition')}, it has not got that far, and stays where it is. `,
    unset > 0 && `In ${counted(unset, 'partition')}, it has no offset, and gets none, because that could skip older records. ` +
      'Its auto.offset.reset decides there; "Go to a time" sets an offset anyway. ',
    moves.some(move => move.from === null && !move.kept) && 'It gets offsets where it has none, so there is no Undo. ',
    forward > 0 && h('strong', { class: 'bad' }, `It skips ${counted(forward, 'offset')}, and never reads those records.`))
}

function table(moves) {
  const cell = text => h('td', { class: 'num' }, text), head = text => h('th', { class: 'num' }, text)
  const line = move => h('tr', {}, h('td', {}, move.topic), cell(move.partition), cell(move.from ?? 'none'), cell(move.to ?? 'none'))
  return [
    h('table', {},
      h('thead', {}, h('tr', {}, h('th', {}, 'Topic'), ['Partition', 'Offset now', 'New offset'].map(head))),
      h('tbody', {}, moves.slice(0, maxRows).map(line))),
    moves.length > maxRows && h('p', { class: 'soft' }, `and ${counted(moves.length - maxRows, 'more partition')}`),
  ]
}

function undoButton(name, moves, dialog) {
  const undo = button('Undo', async () => {
    try {
      await commit(name, moves.map(({ topic, partition, from }) => ({ topic, partition, offset: from })))
      show(dialog.querySelector('[role=status]'), `The offsets of ${name} are as before.`)
      undo.remove()
      dialog.querySelector('.close').focus()
    } catch (error) {
      show(dialog.querySelector('[role=alert]'), error.message)
    }
  })
  return undo
}
