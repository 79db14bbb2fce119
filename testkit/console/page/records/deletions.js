// The dialogs that empty and delete a topic. They list what it holds, and leave a later topic with the same name alone.
import { h, make, show } from '../dom.js'
import { ask } from '../server.js'
import { go } from './address.js'
import { openDialog, paragraph } from './dialog.js'
import { counted, query } from './glance.js'
import { refresh } from './nav.js'

/** @type {(name: string) => Promise<void>} */
export const emptyTopic = name => askToDelete(name, {
  title: `Empty ${name}?`, action: 'Delete all records', path: 'api/topic/records', next: { topic: name }, list: topic => [records(topic)],
  note: 'The topic and its settings stay, and new records continue at the next offset.',
})

/** @type {(name: string) => Promise<void>} */
export const deleteTopic = name => askToDelete(name, {
  title: `Delete ${name}?`, action: 'Delete the topic', path: 'api/topic', next: {}, note: 'A running client may create it again.',
  list: topic => [
    `the topic, with ${counted(topic.partitions, 'partition')}`, records(topic),
    ...(topic.groups ?? []).map(group => `the offsets of the group ${group.name} in it`),
    ...topic.all_groups ? [] : ['the offsets of other groups in it, which cannot be listed now'],
  ],
})

/** @type {(topic: { count: number, records: number }) => string} */
function records({ count, records: offsets }) {
  const now = count >= 0 ? counted(count, 'record') : offsets >= 0 && `at most ${counted(offsets, 'record')}`
  return now ? `all its records (${now} now)` : 'all its records'
}

/** @type {(name: string, deletion: object) => Promise<void>} */
async function askToDelete(name, { title, action, path, next, list, note }) {
  const listed = make(h('div', { class: 'listed' }))
  let id = ''

  async function update() {
    const topic = await ask('GET', `api/topic?${query({ name })}`)
    id = topic.id ?? ''
    show(listed, h('p', {}, 'This deletes for good:'), h('ul', {}, list(topic).map(text => h('li', {}, text))))
  }

  async function submit() {
    try {
      await ask('DELETE', `${path}?${query({ name, id })}`)
    } catch (error) {
      if (error.status === 412) await update()
      throw error
    }
    refresh()
    go(next)
  }

  await update()
  openDialog({ title, fields: [listed, paragraph({}, note)], action, danger: true, submit })
}
