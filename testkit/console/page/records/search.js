// The search form, and the sentences on what a search has found and how much it has read.
import { h, show } from '../dom.js'
import { short } from '../words.js'
import { go, href, place, showsRecords } from './address.js'
import { counted, number } from './glance.js'
import { oneLine } from './text.js'

// showSearch draws the form into element, and keeps it in step with the address.
export function showSearch(element) {
  const stopped = new AbortController(), { signal } = stopped
  const field = name => element.querySelector('form').elements[name]
  let shown = null

  function draw() {
    const { q, topic } = place()
    if (!showsRecords() || shown === `${topic} ${q}`) return
    shown = `${topic} ${q}`
    show(element, h('form', { role: 'search' },
      h('input', {
        type: 'search', name: 'q', id: 'q', 'aria-label': 'Search records', autocomplete: 'off', spellcheck: 'false',
        placeholder: 'Search records by text or field=value',
      }),
      h('select', { name: 'scope', 'aria-label': 'Where to search', hidden: !topic },
        topic && h('option', { value: topic }, `in ${topic}`), h('option', { value: '' }, 'in all topics')),
      h('button', { type: 'submit', class: 'main' }, 'Search')))
    field('q').value = q
    field('scope').value = topic
  }

  function submit(event) {
    event.preventDefault()
    const to = { topic: field('scope').value, q: field('q').value.trim() } // the scope names a whole topic
    if (href(to) === location.hash) dispatchEvent(new Event('search-again'))
    else go(to)
  }

  function slash(key) {
    if (key.key !== '/' || key.ctrlKey || key.metaKey || key.target.closest('input, textarea, select, dialog')) return
    key.preventDefault()
    field('q').select()
    field('q').focus()
  }

  element.addEventListener('submit', submit, { signal })
  element.addEventListener('change', event => { if (event.target.name === 'scope' && place().q) submit(event) }, { signal })
  element.addEventListener('search', event => { if (!field('q').value && place().q) submit(event) }, { signal }) // it was cleared
  addEventListener('keydown', slash, { signal })
  addEventListener('hashchange', draw, { signal })
  draw()
  return () => stopped.abort()
}

// headline states the result of a search. twins are the rows that repeat another one.
export function headline(listing, { q, topic, partition }, twins) {
  const { rows, complete, dropped, truncated } = listing, text = short(oneLine(q), 60)
  const among = `${partition === null ? '' : ` of partition ${partition}`}${listing.jumped ? ' up to there' : ''}`
  const isWhole = complete && listing.warnings.length === 0
  if (rows.length === 0) return isWhole ? `No record${among} matches ${text}` : `No match for ${text} so far`
  const least = isWhole && !truncated && !among ? '' : 'at least '
  const topics = new Set(rows.map(r => r.topic)), originals = new Set(twins.values()), [first] = originals
  if (!least && originals.size === 1 && rows.filter(r => r.topic === first.topic).length === twins.size + 1) {
    const repeated = `${twins.size === 1 ? 'twice' : `${number(twins.size + 1)} times`} in ${first.topic}`
    return topics.size > 1 ? `${text} is in ${counted(topics.size, 'topic')}, and ${repeated}` : `${text} is ${repeated}`
  }
  const where = topic ? '' : ` of ${topics.size === 1 ? rows[0].topic : counted(topics.size, 'topic')}`
  return `${text} is in ${least}${counted(rows.length + dropped, 'record')}${where}`
}

// extent states how much was searched. It calls a search complete only if the server has confirmed that.
export function extent(listing, { topic, partition }) {
  const { run, searched, total, warnings } = listing
  const of = partition !== null ? ` of partition ${partition}` : topic ? ` of ${topic}` : ' of all topics'
  const hasTotal = total > searched && warnings.length === 0 // it counts offsets, and none of a partition that cannot be read
  const part = hasTotal ? `${number(searched)} of at most ${counted(total, 'record')}` : counted(searched, 'record')
  if (run.running) return total > 0 ? `Searching: ${part}…` : 'Searching…'
  if (!run.end && run.error) return `The search broke off after ${part}: ${run.error}.`
  if (!run.end) return `You stopped the search after ${part}.`
  if (run.end.next) return `Searched the newest ${part}${of}, and stopped at ${counted(listing.rows.length + listing.dropped, 'result')}.`
  if (!listing.complete) return `Searched ${part}${of}: ${run.end.why || 'the search ended early'}.`
  if (warnings.length > 0) return `Searched ${counted(searched, 'record')}${of}.`
  if (listing.jumped) return `Searched ${counted(searched, 'record')}${of}, from there back to the start.`
  const gaps = run.end.records === searched ? run.end.offsets - searched : 0 // the list of topics counts them
  const rest = gaps > 0 ? ` ${counted(gaps, 'more offset')} had no record, such as transaction markers.` : ''
  return `Searched ${searched === 1 ? 'the one record' : `all ${counted(searched, 'record')}`}${of}.${rest}`
}
