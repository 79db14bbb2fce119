// Derives from the name of a topic, a group or a transactional id which demo or lesson created it.
import { lessons } from './lessons.js'

const made = /^oncelog-demo-(.+?)-(\d+)-([0-9a-f]{4})(?:-(.+))?$/

// demoOf returns the run, scene and part encoded in a name, or null if no demo created it.
export function demoOf(name) {
  const [, demo, scene, run, part] = made.exec(name ?? '') ?? []
  return demo ? { run: `${demo} ${run}`, scene: Number(scene), part: part ?? '' } : null
}

// topicOf returns the name of a lesson's topic, which is also the group of its consumers.
export const topicOf = lesson => `lesson-${lesson.id}`

// resultsOf returns the name of the topic to which a lesson's consumer writes its results.
export const resultsOf = topic => `${topic}-results`

export const lessonOf = name => lessons.find(l => topicOf(l) === name || l.processor && resultsOf(topicOf(l)) === name) ?? null

// makerOf returns the demo run or the lesson that created a name, or '' for a name that the user chose.
export function makerOf(name) {
  if (makers.size > 5000) makers.clear()
  if (!makers.has(name)) makers.set(name, demoOf(name)?.run ?? (lessonOf(name) ? topicOf(lessonOf(name)) : ''))
  return makers.get(name)
}

// isInternal reports whether a topic belongs to the brokers or to the schema registry.
export const isInternal = ({ name, internal }) => internal || name === '_schemas'

// isUserTopic reports whether a topic belongs neither to the brokers nor to a demo or a lesson.
export const isUserTopic = topic => !isInternal(topic) && !makerOf(topic.name)

const makers = new Map() // a cache by name: each redraw looks up every event
