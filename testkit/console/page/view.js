// The data that panels are drawn from: the shown state, narrowed to the selected topic or to a demo, and derived values that several
// panels share.
import { commitsOf } from './apply.js'
import { byGroup } from './deliveries.js'
import { isInternal, makerOf } from './demotopics.js'
import { echoesOf } from './echoes.js'
import { exchangesOf } from './exchanges.js'
import { Scope } from './scope.js'
import { asOf, noCounts } from './totals.js'
import { nameOf, notable, partitionName, range } from './words.js'

// A View lasts for one redraw.
export class View {
  scene = null // of a demo or a lesson: its topic, what it is about, and the crashes of its clients
  #commits
  #resent
  #story
  #leaders = new Map()
  #exchanges
  #logs = new Map()
  #users
  #deliveries

  #scope
  #newestMaker

  // If run is set, the view is limited to that demo's topics and clients.
  constructor(store, topic, chosen, run = null) {
    this.store = store
    this.state = store.state
    this.topic = topic
    this.run = run
    if (run) this.scene = run.scenes.at(-1) ?? null
    this.chosen = chosen
    this.events = store.seen()
    const ownFirst = all => all.filter(one => !this.isOld(one.id)).sort((a, b) => Boolean(makerOf(a.id)) - Boolean(makerOf(b.id)))
    this.state = { ...store.state, transactions: ownFirst(store.state.transactions), groups: ownFirst(store.state.groups) }
  }

  // topics returns the selected topic, or else all but the internal ones, newest first. The user's own topics come before those of
  // the newest demo or lesson.
  topics() {
    if (this.topic) return this.state.topics.filter(t => this.sees(t)).sort((a, b) => a.name.length - b.name.length)
    return this.state.topics.filter(t => this.sees(t)).sort((a, b) => Boolean(makerOf(a.name)) - Boolean(makerOf(b.name)) || this.store.age(b.name) - this.store.age(a.name) || (a.name < b.name ? -1 : 1))
  }

  sees(t) {
    if (this.run) return this.run.scenes.some(scene => belongs(t.name, scene.topic))
    return this.topic ? t.name === this.topic || makerOf(t.name) === this.topic : !isInternal(t) && !this.isOld(t.name)
  }

  // isOld reports whether a name belongs to a demo or a lesson that is neither the newest nor selected.
  isOld(name) {
    if (this.#newestMaker === undefined) {
      const left = this.state.topics.map(t => t.name).filter(makerOf)
      this.#newestMaker = makerOf(this.topic) || makerOf(this.events.findLast(e => e.kind === 'append' && left.includes(e.topic))?.topic ?? left.at(-1))
    }
    const maker = makerOf(name)
    return maker !== '' && maker !== this.#newestMaker
  }

  partitions() { return this.topics().flatMap(t => this.logsOf(t)) }

  // logsOf returns the partitions of a topic in order, each with its name, and with the counts of the time that is shown.
  logsOf(t) {
    const { at, live } = this.store, today = p => live.topics.find(u => u.name === t.name)?.partitions.find(q => q.partition === p.partition)
    const log = p => ({ counts: noCounts, ...p, ...at !== null && asOf(p, today(p), at), topic: t.name, name: `${t.name}-${p.partition}` })
    if (!this.#logs.has(t)) this.#logs.set(t, t.partitions.toSorted((a, b) => a.partition - b.partition).map(log))
    return this.#logs.get(t)
  }

  // doubledIn returns the batches with copies in the topic of a partition, each with its own partition.
  #doubledIn(p) { return this.logsOf(this.state.topics.find(t => t.name === p.topic)).flatMap(q => (q.doubled ?? []).map(x => ({ q, x }))) }

  // isLed reports whether a partition has a leader that is up. Otherwise the state has what was last read, which can lack records.
  isLed(p) { return p.leader >= 0 && !this.state.nodes.some(n => n.id === p.leader && n.state !== 'up') }

  // isUnread reports whether a partition of an internal topic has no leader that responds. If it was empty, only a warning names it.
  isUnread(topic) {
    const { topics, warnings, stale } = this.state
    if (stale) return true
    const unread = p => p.hw < 0 || !this.isLed(p)
    return topics.some(t => t.name === topic && t.partitions.some(unread)) || Boolean(warnings?.some(text => text.includes(`${topic}-`)))
  }

  // anyTopic returns a topic to write to.
  anyTopic() { return this.topics()[0]?.name ?? 'orders' }

  // now returns the time on the cluster's clock, which faults may have moved.
  now() { return this.store.now() }

  // story returns the events worth showing. Every replica reports a new leader, but it is included once. An append is included only if
  // it created a duplicate.
  story() {
    if (this.#story) return this.#story
    const copies = this.#copies(), echoes = echoesOf(this.events)
    const tells = e => notable(e) && !echoes.has(e) && this.#inScope().hasEvent(e) && !(e.kind === 'leader' && this.#knownLeader(e))
    return this.#story = this.events.flatMap(e => copies.get(e) ?? (tells(e) ? [e] : []))
  }

  // copies maps each event that appended a duplicate to its entry in the story.
  #copies() {
    const copies = new Map()
    let appends = null // by partition and offset
    for (const p of this.partitions()) {
      for (const b of p.doubled ?? []) {
        const twin = this.twin(p, b), known = p.batches.find(x => x.base === b.base)
        appends ??= new Map(this.events.filter(e => e.kind === 'append').map(e => [`${partitionName(e)}/${e.offset}`, e]))
        const came = appends.get(`${p.name}/${b.base}`)
        if (!came) continue
        const what = twin.count > 1 ? `${twin.count} records are` : `${twin.whole && known ? nameOf(known) : 'One record'} is`
        const often = this.#hasOtherCopy(p, b, other => appends.get(other)?.n > came.n) ? 'once more' : 'twice'
        const text = `${what} now stored ${often} in ${p.name}: at offset ${twin.of}, and again at ${twin.at}`
        copies.set(came, [{ ...came, kind: 'copy', about: known && `batch ${p.name}/${b.base}`, text }])
      }
    }
    return copies
  }

  // hasOtherCopy reports whether another batch repeats a record that b repeats. It ignores those for whose name isLater is true.
  #hasOtherCopy(p, b, isLater) {
    const overlaps = c => b.copies.some(own =>
      own.of_partition === c.of_partition && own.of_offset < c.of_offset + c.count && c.of_offset < own.of_offset + own.count)
    return this.#doubledIn(p).some(({ q, x }) => x !== b && x.copies.some(overlaps) && !isLater(`${q.name}/${x.base}`))
  }

  #inScope() { return this.#scope ??= new Scope(this) }

  #knownLeader(e) {
    if (e.leader === undefined) return true // a replica that has just started does not know the leader yet
    const now = `${e.leader} ${e.leader_epoch}`, known = this.#leaders.get(partitionName(e)) === now
    this.#leaders.set(partitionName(e), now)
    return known
  }

  exchanges() { return this.#exchanges ??= exchangesOf(this.events).filter(x => this.#inScope().has(x.events)) }

  // commits returns the offset commits that have taken effect.
  commits() { return this.#commits ??= this.events.flatMap(commitsOf) }

  // userOf returns the users that a client id has logged in as. Programs of several users may share a client id.
  userOf(client) {
    this.#users ??= Map.groupBy(this.events.filter(e => e.principal && e.client), e => e.client)
    return [...new Set(this.#users.get(client)?.map(e => e.principal))].join(', ')
  }

  // deliveries returns the events of a share group for a partition.
  deliveries(group, p) {
    this.#deliveries ??= byGroup(this.events)
    return this.#deliveries.get(`${group.id} ${partitionName(p)}`) ?? []
  }

  // memberOf returns the client id of a member of a share group, even if it has left.
  memberOf(group, id) {
    const client = group.members.find(m => m.id === id)?.client
    return client || this.events.findLast(e => e.member === id && e.client)?.client || id || 'a worker'
  }

  // lost returns the ranges of a partition's records that were acknowledged, but that its new leader does not have.
  lost(p) { return p.lost ?? [] }

  // resent returns how often a batch was resent and recognized as a duplicate.
  resent(p, b) {
    this.#resent ??= Map.groupBy(this.events.filter(e => e.kind === 'duplicate'), e => `${partitionName(e)}/${e.offset}`)
    return Math.max(0, (this.#resent.get(`${p.name}/${b.base}`)?.length ?? 0) - (b.mistaken ?? 0))
  }

  // mark returns the finding's note on a batch, if there is one.
  mark(p, b) { return this.store.finding?.marks[`${p.name}/${b.base}`] }

  // twin describes the records of a batch that the server has found to be copies, if there are any: their number and offsets, and the
  // offsets of their originals.
  twin(p, b) {
    if (!b.copies) return undefined
    const some = name => b.copies.slice(0, 2).map(name).join(', ') + (b.copies.length > 2 ? ', …' : '')
    const elsewhere = c => c.of_partition === p.partition ? '' : ` in ${p.topic}-${c.of_partition}`
    const count = b.copies.reduce((n, c) => n + c.count, 0)
    return {
      count, whole: count > b.last - b.base, base: b.copies[0].of_offset,
      at: some(c => range(c.offset, c.offset + c.count - 1)),
      of: some(c => range(c.of_offset, c.of_offset + c.count - 1) + elsewhere(c)),
    }
  }

  // copied returns how many copies the records of a batch have.
  copied(p, b) {
    const all = this.#doubledIn(p).flatMap(({ x }) => x.copies)
    const shared = c => Math.max(0, Math.min(b.last + 1, c.of_offset + c.count) - Math.max(b.base, c.of_offset))
    return all.filter(c => c.of_partition === p.partition).reduce((n, c) => n + shared(c), 0)
  }

  // equal returns an earlier batch with the same bytes, if the server could not check whether the batch is a copy.
  equal(p, b) { return b.crc && !b.control && !b.checked ? p.batches.find(x => x.crc === b.crc && x.base < b.base) : undefined }
}

// belongs reports whether a topic belongs to a scene: it is the scene's first topic, or has that name as a prefix.
const belongs = (name, first) => first !== '' && (name === first || name.startsWith(`${first}-`))
