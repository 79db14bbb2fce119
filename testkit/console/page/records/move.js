// The dialog that moves the offsets of a group. It shows what would happen before anything changes.
import { h, make, show } from '../dom.js'
import { ask } from '../server.js'
import { attemptIn, button, choice, conclude, labeled, openDialog, paragraph, row, setOptions } from './dialog.js'
import { counted, number } from './glance.js'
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
const seek = (group, request) => ask('POST', 'api/group/offsets', { group, ...request })
const commit = (group, offsets, expect) => seek(group, { offsets, expect }).finally(refresh)
const isOutdated = error => error.status === 412

// undoable has the last moves of each group that can be undone, with the ids of their topics.
const undoable = new Map()

const idsOf = (cluster, moves) => String(moves.map(move => cluster.topics.find(topic => topic.name === move.topic)?.id))

// lastMoves returns the moves that this page has made, if the group is still where they have left it.
function lastMoves(name, group, cluster) {
  const { moves, ids } = undoable.get(name) ?? {}
  const isKept = move => group.offsets?.some(o => o.topic === move.topic && o.partition === move.partition && o.committed === move.to)
  return moves?.every(isKept) && ids === idsOf(cluster, moves) ? moves : null
}

export async function moveGroup(name) {
  const [group, cluster] = await Promise.all([describe(name), overview()])
  const form = moveForm(group, cluster), preview = make(h('div', { class: 'preview', 'aria-live': 'polite' }))
  let plan = null // for the form's values; it has moves while they are on the screen

  // update shows the plan for the form's values. The old one is hidden meanwhile, and a late response is not shown.
  async function update() {
    const mine = plan = { values: form.values() }
    preview.classList.add('stale')
    const found = await planOf(name, form, group.type === 'share').catch(error => ({ error }))
    if (plan === mine) draw(Object.assign(mine, found))
  }

  function draw({ moves, request, error, canUndo }) {
    const skips = error ? 0 : sum(moves, 'skips'), action = dialog.querySelector('.submit')
    const back = skips > 0 && sum(moves, 'repeats') > 0 ? `, and go back by ${number(sum(moves, 'repeats'))}` : ''
    show(preview, error ? h('p', { class: 'bad' }, error.message) : [effect(moves, request, canUndo), table(moves)])
    preview.classList.remove('stale')
    action.textContent = skips > 0 ? `Skip ${counted(skips, 'offset')}${back}` : 'Move the offsets'
    action.className = skips > 0 ? 'submit danger' : 'submit main'
  }

  async function submit() {
    const shown = plan
    if (!shown.moves || shown.values !== form.values()) {
      await update()
      throw new Error(plan.moves ? 'Nothing was changed yet. Check the new offsets, and press again.' : 'Nothing was changed.')
    }
    try {
      return await carryOut(name, shown, dialog, cluster)
    } catch (error) {
      if (!isOutdated(error)) throw error
      await update()
      throw new Error(`${error.message}: check the new offsets, and press again`, { cause: error })
    }
  }

  const members = group.members > 0 && paragraph({ class: 'note' },
    `${name} has members. Stop its consumers first: Kafka moves only a group without members.`)
  const fields = [members, form.element, preview]
  const dialog = openDialog({ title: `Move the offsets of ${name}`, fields, action: 'Move the offsets', submit })
  const moves = lastMoves(name, group, cluster)
  if (moves) offerUndo('Undo the last move', name, moves, dialog)
  for (const type of ['input', 'change']) dialog.addEventListener(type, () => plan.values === form.values() || update())
  update()
}

// carryOut commits a plan, and returns the message for the user. The server refuses it if the group is not where the plan has it.
async function carryOut(name, { moves, request: { topics, to }, canUndo }, dialog, cluster) {
  const changed = moves.filter(move => move.changes), expect = moves.map(({ topic, partition, now }) => ({ topic, partition, now }))
  if (changed.length === 0) {
    await seek(name, { topics, to, preview: true, expect })
    return 'Nothing was changed: the group stays where it is in each partition.'
  }
  await commit(name, changed.map(({ topic, partition, to }) => ({ topic, partition, offset: to })), expect)
  undoable.delete(name)
  dialog.querySelector('.undo')?.remove()
  if (canUndo) {
    undoable.set(name, { moves: changed, ids: idsOf(cluster, changed) })
    offerUndo('Undo', name, changed, dialog)
  }
  return `The offsets of ${name} were moved. When its consumers start, they read from there.`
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
  for (const type of ['input', 'change']) topic.addEventListener(type, followTopic)
  followTopic()

  function request() {
    const only = partition.value === '' ? null : Number(partition.value)
    const kind = target.value, onlyBack = /^\d/.test(kind), topics = topic.value ? [topic.value] : own
    timeField.hidden = time.disabled = kind !== 'time' // the browser does not validate a disabled field
    offsetField.hidden = offset.disabled = kind !== 'offset'
    if (kind === 'time' && !time.value || kind === 'offset' && !offset.value) throw new Error(`Enter the ${kind}.`)
    if (kind === 'offset' && !(Number.isSafeInteger(offset.valueAsNumber) && offset.valueAsNumber >= 0)) {
      throw new Error('The offset must be a whole number, 0 or more.')
    }
    if (!onlyBack && kind !== 'time') return { topics, only, to: kind === 'offset' ? `${offset.valueAsNumber}` : kind }
    const since = onlyBack ? opened - Number(kind) : new Date(time.value).getTime()
    return { topics, only, to: `@${since}`, since, onlyBack }
  }
  const place = [labeled('Topic', topic, { class: 'wide' }), labeled('Partition', partition)]
  const values = () => JSON.stringify([target, time, offset, topic, partition].map(field => field.value))
  return { element: row(labeled('What to do', target), timeField, offsetField, ...place), request, values }
}

// planOf returns the moves for the form's values. A share group forgets its deliveries when it is moved, so that cannot be undone.
async function planOf(name, form, isShare) {
  const request = form.request(), { topics, only, to, onlyBack } = request
  const positions = await seek(name, { topics, to, preview: true }).catch(error => {
    if (!error.message.includes('looks like a time')) throw error
    throw new Error(`${to} looks like a time, not an offset. Choose “Go to a time” or “Skip to the end”.`, { cause: error })
  })
  const moves = positions.filter(p => only === null || p.partition === only).map(p => moveOf(p, onlyBack))
  return { request, moves, canUndo: !isShare && moves.every(move => !move.changes || move.from !== null && move.from <= move.now.end) }
}

// moveOf returns a group's offset in a partition (from), the new one (to), and how many offsets it skips and repeats.
// Without a commit, from is null, and the group is taken to be at the oldest offset, as with auto.offset.reset=earliest.
function moveOf({ topic, partition, offset, now }, onlyBack) {
  const from = now.offset < 0 ? null : now.offset, next = Math.max(now.offset, now.start)
  const finishedIn = (begin, end) =>
    (now.finished ?? []).reduce((n, { first, last }) => n + Math.max(Math.min(last + 1, end) - Math.max(first, begin), 0), 0)
  const skips = Math.max(offset - next, 0) - finishedIn(next, offset)
  const repeats = Math.max(next - offset, 0) + finishedIn(Math.max(offset, next), Infinity)
  if (onlyBack && skips > 0) return { topic, partition, now, from, to: from, skips: 0, repeats: 0, kept: true }
  return { topic, partition, now, from, to: offset, skips, repeats, changes: offset !== from || repeats > 0 }
}

const sum = (moves, field) => moves.reduce((n, move) => n + move[field], 0)

function effect(moves, { since }, canUndo) {
  const back = sum(moves, 'repeats'), forward = sum(moves, 'skips'), changes = moves.some(move => move.changes)
  const kept = moves.filter(move => move.kept && move.from !== null).length, unset = moves.filter(move => move.to === null).length
  return h('p', {},
    since !== undefined && `The target in each partition is its first record at or after ${dayOf(since)} ${timeOf(since).slice(0, 8)}. `,
    back > 0 && `The group moves back by ${counted(back, 'offset')}. `,
    kept > 0 && `In ${counted(kept, 'partition')}, it has not got that far, and stays where it is. `,
    unset > 0 && `In ${counted(unset, 'partition')}, it has no offset, and gets none, because that could skip older records. ` +
      'Its auto.offset.reset decides there; "Go to a time" sets an offset anyway. ',
    moves.some(move => move.from === null && !move.kept) ? 'It gets offsets where it has none, so there is no Undo. '
      : changes && !canUndo && 'Its present state cannot be restored, so there is no Undo. ',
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

// offerUndo adds a button that restores the offsets from before the moves. It goes away when it has done so, or when the group has
// moved on.
function offerUndo(text, name, moves, dialog) {
  const offsets = moves.map(({ topic, partition, now }) => ({ topic, partition, offset: now.offset, metadata: now.metadata }))
  const expect = moves.map(({ topic, partition, now, to }) => ({ topic, partition, now: { ...now, offset: to } }))
  function remove() {
    undoable.delete(name)
    undo.remove()
    dialog.querySelector('.close').focus()
  }
  const undo = button(text, () => attemptIn(dialog, async () => {
    try {
      await commit(name, offsets, expect)
    } catch (error) {
      if (isOutdated(error)) remove()
      throw error
    }
    conclude(dialog, `The offsets of ${name} are as before.`)
    remove()
  }), { class: 'undo' })
  dialog.querySelector('.buttons').prepend(undo)
}
