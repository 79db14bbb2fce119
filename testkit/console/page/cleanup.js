// The dialog that deletes what demos and lessons have created. The server deletes exactly what the dialog lists.
import { makerOf } from './demotopics.js'
import { h, make, show } from './dom.js'
import { openDialog, paragraph } from './records/dialog.js'
import { ask } from './server.js'
import { plural } from './words.js'

const title = 'Delete the topics of demos and lessons?'

/**
 * askToClean lists the topics and groups of demos and lessons, and deletes them if the user agrees.
 * @param {string} [kept] the topic of the open lesson, which stays with its results and its group
 */
export async function askToClean(kept) {
  const list = make(h('div', { class: 'listed' }))
  let shown = null

  async function update() {
    const { topics, groups } = await ask('GET', 'api/demos/topics'), goes = name => !kept || makerOf(name) !== kept
    shown = { topics: topics.filter(topic => goes(topic.name)), groups: groups.filter(goes) }
    show(list, names('topic', shown.topics.map(topic => topic.name)), names('group', shown.groups))
  }

  async function submit() {
    try {
      await ask('DELETE', 'api/demos/topics', shown)
    } catch (error) {
      if (error.status === 412) await update()
      throw error
    }
  }

  await update()
  const others = paragraph({ class: 'soft' }, kept && 'The open lesson keeps its topic. ',
    'A topic stays if you have created it, or if a lesson did so before oncelog was restarted. You can delete it under Records.')
  if (list.hasChildNodes()) openDialog({ title, fields: [list, others], action: 'Delete', danger: true, submit })
  else openDialog({ title: 'There is nothing to delete', fields: [others] })
}

const names = (kind, all) => all.length > 0 && [
  h('p', {}, `${plural(all.length, kind)} will be deleted for good:`), h('ul', { class: 'mono' }, all.map(name => h('li', {}, name))),
]
