// The marks below a log: the offsets that limit what consumers read, and the offset at which a group continues.
import { exact } from '../store.js'
import { partitionName } from '../words.js'

// marksOf returns the marks of a partition. The last stable offset and the high watermark have one only if records lie behind them.
// A scene or a lesson has only the marks that it is about.
export function marksOf(view, p, scene) {
  return [
    p.start > 0 && { name: 'start', offset: p.start, text: `log start offset ${p.start}`, title: 'older records were deleted' },
    p.lso >= 0 && p.lso < p.hw && (!scene || scene.about.last_stable_offset) && {
      name: 'LSO', offset: p.lso, class: 'held', text: `last stable offset ${p.lso}: read_committed waits here`,
      title: 'the oldest open transaction begins here',
    },
    p.hw >= 0 && p.hw < p.leo && !scene && {
      name: 'HW', offset: p.hw, text: `high watermark ${p.hw}: all consumers wait here`,
      title: 'a majority of the replicas has all records before it',
    },
    ...scene?.about.group ? commitsOf(view, p, scene) : [],
    scene?.about.lag && endOf(view, p, scene),
  ].filter(Boolean)
}

// endOf returns the mark of a partition's end, with the lag of the scene's group as Kafka's tools compute it.
function endOf(view, p, scene) {
  const committed = view.store.state.groups.find(g => g.id === scene.about.group)?.offsets.find(o => partitionName(o) === p.name)?.committed
  const lag = committed >= 0 ? `: lag ${p.hw} − ${committed} = ${p.hw - committed}` : ''
  return { name: 'end', offset: p.hw, text: `end offset ${p.hw}${lag}`, title: 'Kafka’s tools count offsets, which markers have too' }
}

// commitsOf returns the marks of the group that reads a partition: its committed offset now, and at the newest crash of a member.
// The group of a scene's further topic has that topic's name.
function commitsOf(view, p, scene) {
  const first = p.topic === scene.topic, id = first ? scene.about.group : p.topic
  const group = view.store.state.groups.find(g => g.id === id)
  const readsAnother = !first || view.store.state.groups.some(g => g.id.startsWith(`${scene.topic}-`))
  if (group ? group.type === 'share' : readsAnother) return []
  const now = group?.offsets.find(o => partitionName(o) === p.name)?.committed
  const commits = view.commits().filter(e => e.group === id && partitionName(e) === p.name)
  const deleted = scene.groupDeleted && commits.every(e => exact(e.at) < exact(scene.groupDeleted))
  if (now === undefined || deleted) return [{ name: 'committed', offset: -1, class: 'commit', text: 'no committed offset' }]
  const mark = { name: 'committed', offset: now, class: 'commit', text: `committed offset ${now}`, title: `group ${id} continues here` }
  const crash = scene.crashes?.findLast(c => (view.commits().findLast(e => e.client === c.who)?.group ?? id) === id)
  const then = crash && commits.findLast(e => exact(e.at) <= exact(crash.time))?.offset
  if (!(then >= 0) || then === now) return [mark]
  return [{ name: 'crash', offset: then, class: 'crash', text: `committed ${then} when ${crash.who} crashed` }, mark]
}
