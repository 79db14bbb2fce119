// Derives from the name of a topic, a group or a transactional id which demo or lesson created it.
import { lessons } from './lessons.js'

const made = /^oncelog-demo-(.+?)-(\d+)-([0-9a-f]{4})(?:-(.+))?$/

let demos = null // their names, once they are known

// knowDemos takes the server's list of demos. From then on, a name that only resembles theirs is the user's.
export function knowDemos(all) {
  demos = all.map(demo => demo.name)
  makers.clear()
}

// demoOf returns the run, scene and part encoded in a name, or null if no demo created it.
export function demoOf(name) {
  const [, demo, scene, run, part] = made.exec(name ?? '') ?? []
  return demo && (demos?.includes(demo) ?? true) ? { run: `${demo} ${run}`, scene: Number(scene), part: part ?? '' } : null
}

// topicOf returns the name of the topic of a lesson's nth run, which is also the group of its consumers.
export const topicOf = (lesson, n = 1) => `lesson-${lesson.id}${n > 1 ? `-run${n}` : ''}`

// resultsOf returns the name of the topic to which a lesson's consumer writes its results.
export const resultsOf = topic => `${topic}-results`

const taught = /^(lesson-([a-z_]+)(?:-run\d+)?)(-results)?$/

// lessonOf returns the lesson whose topics have such a name, or null.
export function lessonOf(name) {
  const [, , id, results] = taught.exec(name ?? '') ?? []
  return lessons.find(l => l.id === id && (l.processor || !results)) ?? null
}

// makerOf returns the run of the demo or lesson that created a name, or '' for a name that the user chose.
export function makerOf(name) {
  if (makers.size > 5000) makers.clear()
  if (!makers.has(name)) makers.set(name, demoOf(name)?.run ?? (lessonOf(name) ? taught.exec(name)[1] : ''))
  return makers.get(name)
}

// isInternal reports whether a topic belongs to the brokers or to the schema registry.
export const isInternal = ({ name, internal }) => internal || name === '_schemas'

// isUserTopic reports whether a topic belongs neither to the brokers nor to a demo or a lesson.
export const isUserTopic = topic => !isInternal(topic) && !makerOf(topic.name)

const makers = new Map() // a cache by name: each redraw looks up every event
