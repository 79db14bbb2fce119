// Chooses the partition of a record that the page sends. Clients hash keys differently, so the page looks where the key already is.
import { ask } from '../server.js'
import { choice, paragraph, setOptions } from './dialog.js'

/** @typedef {{ partition?: number, reason: string, unknown?: boolean }} Placement Without a partition, the server hashes the key. */

const byHash = "the partition that Java's producer would choose"

/** @type {(topic: string, key: object) => Promise<Placement>} */
async function findKey(topic, key) {
  try {
    const found = await ask('POST', 'api/record', { topic, key, find_key: true })
    if (found) return { partition: found.partition, reason: `This key is already in partition ${found.partition}.` }
    return { reason: `This key is new here, so it gets ${byHash}.` }
  } catch (error) {
    return { unknown: true, reason: `The partition of this key is not known: ${error.message}.` }
  }
}

/**
 * partitionField returns a select of partitions, and a note that explains its default. Call follow when the topic changes.
 * @param {() => { name: string, partitions: number }} topicOf returns the chosen topic
 * @param {object} key the editor of the key
 * @param {Array<?{ topic: string, partition: number | string }>} originals the places of the record that is sent again
 */
export function partitionField(topicOf, key, originals) {
  const select = choice([]), note = paragraph({ class: 'soft', 'aria-live': 'polite' })
  const running = new Map(), subject = () => JSON.stringify([topicOf().name, key.content()])
  let asked = 0, warnedOf = ''

  /** @type {() => Promise<Placement>} */
  async function place() {
    const { name, partitions } = topicOf(), original = originals.find(one => one?.topic === name && one.partition < partitions)
    if (select.value !== '') return { partition: Number(select.value), reason: '' }
    if (partitions === 1) return { reason: '' }
    if (original && key.unchanged()) {
      return { partition: Number(original.partition), reason: `It keeps the partition of the original record, ${original.partition}.` }
    }
    if (!key.content()) return { reason: 'A record without a key goes to any partition.' }
    const id = subject() // a click on Send also ends the editing of the key, and both need the same search
    if (!running.has(id)) running.set(id, findKey(name, key.content()).finally(() => running.delete(id)))
    return running.get(id)
  }

  async function explain() {
    const mine = ++asked, { reason } = await place().catch(error => ({ reason: error.message }))
    if (mine === asked) note.textContent = reason
  }

  /** @type {() => Promise<Placement>} */
  async function choose() {
    const id = subject(), placement = await place()
    if (!placement.unknown || warnedOf === id) return placement
    warnedOf = id
    throw new Error(`Nothing was sent. ${placement.reason} Choose a partition, or press Send again for ${byHash}.`)
  }

  function follow() {
    setOptions(select, [['', 'Chosen by the key'], ...Array.from({ length: topicOf().partitions }, (_, i) => [`${i}`, `${i}`])])
    explain()
  }
  for (const field of [select, key.element]) field.addEventListener('change', explain)
  return { select, note, follow, explain, choose }
}
