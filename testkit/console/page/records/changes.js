// The buttons that change topics and groups, and that copy records as a fixture.
import { h, make } from '../dom.js'
import { ask } from '../server.js'
import { program } from '../reach.js'
import { plural } from '../words.js'
import { go } from './address.js'
import { sendAgain, sendNew } from './compose.js'
import { deleteTopic, emptyTopic } from './deletions.js'
import { button, checkbox, labeled, openDialog, paragraph, row } from './dialog.js'
import { moveGroup } from './move.js'
import { overview, refresh } from './nav.js'

export const newTopicButton = () => buttons(() => [opener('New topic', createTopic)])

export const topicButtons = name => buttons(cluster => ownState(cluster, name) ? [] : [
  opener('Send a record', () => sendNew(name)),
  opener('Empty', () => emptyTopic(name), { class: 'danger', title: 'Delete all records of this topic' }),
  opener('Delete', () => deleteTopic(name), { class: 'danger', title: 'Delete this topic' }),
])

export const recordButtons = record => buttons(
  cluster => ownState(cluster, record.topic) ? [] : [opener('Edit and send again', () => sendAgain(record))],
  opener('Copy as fixture', () => copyAsFixture([record])))

// fixtureButton copies the page of the listing that a function returns at the time of the click.
export const fixtureButton = listing => buttons(() => [], opener('Copy rows as fixture', () => {
  const { page } = listing()
  return copyAsFixture(page, `It has only the ${plural(page.length, 'row')} of this page. To copy whole topics, run oncelog save.`)
}))

export const groupButtons = name => buttons(() => [opener('Read again or skip', () => moveGroup(name), { title: 'Move the offsets' })])

const ownState = (cluster, name) => name === '_schemas' || cluster.topics.some(topic => topic.name === name && topic.internal)

// buttons returns an element with the read-only buttons. The others are added once it is known that the page may make changes.
function buttons(changing, ...reading) {
  const element = make(h('div', { class: 'buttons' }))
  element.append(...reading)
  overview().then(cluster => cluster.changes && element.prepend(...changing(cluster)), () => {}) // the list of topics shows the error
  return element
}

// opener returns a button that opens a dialog, or shows the error if that fails.
const opener = (text, open, attributes) => button(text, async () => {
  try {
    await open()
  } catch (error) {
    openDialog({ title: text, fields: [paragraph({ class: 'bad' }, error.message)] })
  }
}, attributes)

function createTopic() {
  const name = make(h('input', { required: true, maxlength: 249, autofocus: true, spellcheck: 'false' }))
  const partitions = make(h('input', { type: 'number', min: 1, max: 100, value: 1, required: true }))
  const compacted = checkbox('Compacted: keep only the newest record of each key')
  async function submit() {
    const topic = name.value.trim()
    await ask('POST', 'api/topics', { topic, partitions: Number(partitions.value), compacted: compacted.control.checked, only_new: true })
    refresh()
    go({ topic })
  }
  const fields = [row(labeled('Name', name, { class: 'wide' }), labeled('Partitions', partitions)), compacted]
  openDialog({ title: 'New topic', fields, action: 'Create', submit })
}

// hasRecords reports whether a fixture has more than topics and their settings.
const hasRecords = fixture => fixture.trim().split('\n').some(line => 'offset' in JSON.parse(line))

async function copyAsFixture(records, ...remarks) {
  if (records.length === 0) throw new Error('The table has no records.')
  const places = records.map(({ topic, partition, offset }) => ({ topic, partition, offset }))
  const [{ fixture, notes }, live] = await Promise.all([ask('POST', 'api/fixture', { records: places }), ask('GET', 'api/state')])
  if (!hasRecords(fixture)) throw new Error(`There is nothing to copy. ${notes.join('. ')}.`)
  const registry = /^{"topic":"_schemas"/m.test(fixture) ? ' --schema-registry' : ''
  const text = make(h('textarea', { rows: 10, readonly: true, class: 'mono', wrap: 'off' }))
  text.value = fixture
  const file = URL.createObjectURL(new Blob([fixture], { type: 'application/x-ndjson' }))
  const download = make(h('a', { class: 'button', href: file, download: 'fixture.jsonl' }, 'Download fixture.jsonl'))
  download.addEventListener('click', event => event.stopPropagation()) // other links close the dialog

  async function submit() {
    text.select()
    if (!navigator.clipboard) throw new Error('The browser lets only localhost and https use the clipboard. Copy the selected text.')
    await navigator.clipboard.writeText(fixture)
    return 'Copied. Save it as fixture.jsonl.'
  }
  const fields = [
    paragraph({}, 'Another broker can start from this file: ',
      h('code', {}, `${program({ live })} dev --port 0${registry} --fixture fixture.jsonl`)),
    paragraph({}, 'There, the records get new offsets from 0, and their timestamps all move so that the newest record is from now.'),
    ...[...remarks, ...notes].map(note => paragraph({ class: 'note' }, note)), labeled('Fixture', text), row(download),
  ]
  openDialog({ title: 'Copy as fixture', fields, action: 'Copy', submit }).addEventListener('close', () => URL.revokeObjectURL(file))
}
