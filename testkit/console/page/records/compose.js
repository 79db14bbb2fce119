// The dialog that sends a new record, or resends a stored one.
import { h } from '../dom.js'
import { ask, stream } from '../server.js'
import { href } from './address.js'
import { describesFailure, originalOf, originOf, sourceOf } from './deadletters.js'
import { checkbox, choice, labeled, openDialog, paragraph, row } from './dialog.js'
import { headersEditor, partEditor } from './editors.js'
import { refresh } from './nav.js'
import { partitionField } from './partition.js'

const maxHeaders = 1000 // the server's limit

// loadOverview asks the server, because the polled overview can lack a topic or a subject that has just been created.
const loadOverview = () => ask('GET', 'api/overview?fresh=true')

// sendNew opens the dialog for a new record.
export async function sendNew(topic) {
  compose('Send a record', await loadOverview(), topic, undefined, [])
}

// sendAgain opens the dialog with a stored record. A dead letter goes back to the topic that it came from.
export async function sendAgain(record) {
  const cluster = await loadOverview(), source = sourceOf(record)
  const origin = originOf(record, cluster.topics.map(topic => topic.name)), notes = []
  if (origin) notes.push(`This looks like a dead letter from ${origin.topic}, by ${origin.evidence}.`)
  if (origin) notes.push(origin.isMissing ? 'That topic does not exist: create it, or choose another one.' : 'It will be sent there.')
  if (origin?.isMissing) cluster.topics.unshift({ name: origin.topic, partitions: 1 }) // the server refuses it
  notes.push('Its consumers will get it as a new record, even if they have processed it before.')
  if (source) {
    record = await ask('GET', `api/record?${new URLSearchParams(source)}`).catch(error => {
      throw new Error(`This dead letter has no copy of its record, and the original cannot be read: ${error.message}`)
    })
    notes.push(`It has no copy of its record, so this is the original at offset ${record.offset}.`)
  }
  compose('Edit and send again', cluster, origin?.topic ?? record.topic, record, notes, Boolean(origin))
}

/**
 * fillFromNewest offers the chosen topic's newest record that is not a tombstone to the editors of a key and a value.
 * @type {(select: HTMLSelectElement, key: object, value: object) => Promise<void>}
 */
async function fillFromNewest(select, key, value) {
  const topic = select.value, recent = []
  let newest = null
  try {
    await stream('GET', `api/find?${new URLSearchParams({ topic, limit: 20 })}`, ({ record }) => record?.value && recent.push(record))
    const { partition, offset } = recent[0] ?? {}
    if (recent.length > 0) newest = await ask('GET', `api/record?${new URLSearchParams({ topic, partition, offset })}`)
  } catch (error) {
    value.field.placeholder = `The newest record of ${topic} cannot be read: ${error.message}`
  }
  if (select.value !== topic) return
  key.suggest(newest?.key)
  value.suggest(newest?.value)
}

function compose(title, cluster, first, record, notes, isDeadLetter) {
  const topics = cluster.topics.filter(one => !one.internal && one.name !== '_schemas'), subjects = cluster.subjects ?? []
  if (!topics.some(one => one.name === first)) throw new Error(`The console cannot send to ${first}.`)
  if (record?.more_headers || record?.headers?.length > maxHeaders) throw new Error(`The console sends at most ${maxHeaders} headers.`)
  const topic = choice(topics.map(one => [one.name, one.name]), first)
  const home = isDeadLetter ? undefined : record?.topic
  const key = partEditor('Key', record && (record.key ?? null), subjects, home)
  const value = partEditor('Value', record && (record.value ?? null), subjects, home)
  const partition = partitionField(() => topics.find(one => one.name === topic.value), key, record ? [record, originalOf(record)] : [])
  const headers = headersEditor(record?.headers ?? [])
  const failures = isDeadLetter ? record.headers?.filter(header => describesFailure(header.key)).length : 0
  const without = failures && checkbox(`Leave out the headers that describe the failure (${failures})`, true)

  function followTopic() {
    key.follow(topic.value)
    value.follow(topic.value)
    partition.follow()
    if (!record && subjects.length > 0) fillFromNewest(topic, key, value).then(partition.explain)
  }
  const followHeaders = () => headers.leaveOut(name => without.control.checked && describesFailure(name))
  topic.addEventListener('change', followTopic)
  followTopic()
  if (without) {
    without.addEventListener('change', followHeaders)
    followHeaders()
  }

  async function submit() {
    const content = { topic: topic.value, key: key.content(), value: value.content(), headers: headers.content() }
    key.checkHeaders(content.headers)
    value.checkHeaders(content.headers)
    const chosen = await partition.choose()
    if (!dialog.open) return '' // it was canceled during the search for the key
    const stored = await ask('POST', 'api/record', { ...content, partition: chosen.partition })
    refresh()
    dispatchEvent(new Event('recordsent')) // for the history of the opened record
    return [
      `Sent to ${stored.topic}, partition ${stored.partition}, offset ${stored.offset}. `, chosen.reason && `${chosen.reason} `,
      record && 'The record that you copied stays where it is. ', h('a', { href: href(stored) }, 'Show the new record'),
    ]
  }

  const place = row(labeled('Topic', topic, { class: 'wide' }), labeled('Partition', partition.select, { class: 'narrow' }))
  const editors = [key.element, value.element, headers.element]
  const warning = cluster.registry === 'failed' && paragraph({ class: 'note' }, 'The schemas cannot be listed, so JSON is sent as text.')
  const fields = [notes.length && paragraph({}, notes.join(' ')), warning, place, partition.note, ...editors, without]
  const waiting = 'Sending… The record may be stored even if you close this dialog.'
  const dialog = openDialog({ title, fields, action: 'Send', submit, waiting })
  value.field.focus()
  value.field.setSelectionRange(0, 0)
  value.field.scrollTop = 0
}
