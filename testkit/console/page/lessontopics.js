// @ts-check
// Creates the topics of a lesson. Each run gets names that nothing uses, so it begins with empty logs and no committed offsets, and it
// never writes to or deletes a topic that exists.
import { makerOf, resultsOf, topicOf } from './demotopics.js'
import { ask } from './server.js'
/** @import { Store } from './store.js' */

/** @typedef {{ id: string, partitions?: number, processor?: boolean }} Lesson */

const maxAttempts = 5

/** @type {Set<string>} the names that this page has asked for */
const tried = new Set()

/**
 * freeTopic returns the first name for a lesson's topic that no topic, group, transaction or known event has.
 * @param {Lesson} lesson
 * @param {Store} store
 */
export function freeTopic(lesson, store) {
  const { live, events } = store
  const ids = [...live.groups, ...live.transactions].map(one => one.id)
  const used = new Set([...live.topics.map(t => t.name), ...ids, ...events.map(e => e.topic ?? ''), ...tried].map(makerOf))
  let n = 1
  while (used.has(topicOf(lesson, n))) n++
  return topicOf(lesson, n)
}

/**
 * create creates a topic, and marks it as a lesson's, so that the clean-up may delete it.
 * @param {string} topic
 * @param {number} partitions
 */
async function create(topic, partitions) {
  await ask('POST', 'api/topics', { topic, partitions, only_new: true })
  await ask('PUT', `api/demos/topics?${new URLSearchParams({ name: topic })}`)
}

/**
 * createTopics creates a lesson's topic, and that of its results if it has any. It returns the name of the first.
 * @param {Lesson} lesson
 * @param {Store} store
 */
export async function createTopics(lesson, store) {
  for (let attempt = 1; ; attempt++) {
    const topic = freeTopic(lesson, store)
    tried.add(topic)
    try {
      await create(topic, lesson.partitions)
      if (lesson.processor) await create(resultsOf(topic), 1)
      return topic
    } catch (error) {
      const isTaken = String(error).includes('TOPIC_ALREADY_EXISTS') // by another page, or by a topic that the state omits
      if (!isTaken || attempt === maxAttempts) throw error
    }
  }
}
