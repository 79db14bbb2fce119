// The addresses of the view of records, such as #view=records&topic=orders&q=order-7&record=orders:0@12.
// An address without view=records belongs to another view (../tabs.js).

const given = () => new URLSearchParams(location.hash.slice(1))

// showsRecords reports whether the address selects the view of records. A saved session has no server to search.
export const showsRecords = () => given().get('view') === 'records' && !document.body.classList.contains('saved')

// place returns what the address selects. Absent names are '', and absent numbers are null.
//   topic, partition, q   the records in the table
//   offset, time          where the table begins, if not at the newest record; time 0 selects the oldest records
//   after                 or the cursor of the page after which it begins
//   record                the opened record: { topic, partition, offset } or null
//   group, subject        shown instead of the table
export function place() {
  const all = given(), text = name => all.get(name) ?? ''
  const number = name => /^\d{1,16}$/.test(text(name)) ? Number(text(name)) : null
  return {
    topic: text('topic'), partition: number('partition'), q: text('q'), offset: number('offset'), time: number('time'),
    after: text('after'), record: parseRecord(text('record')), group: text('group'), subject: text('subject'),
  }
}

/**
 * showsOldest reports whether a place selects the first records of each partition.
 * @type {(where: { q: string, offset: ?number, time: ?number }) => boolean}
 */
export const showsOldest = ({ q, offset, time }) => time === 0 && offset === null && !q

// href returns the address of a place, in which all fields are optional. With a topic, a partition and an
// offset it links to that record, unless record is set or null.
export function href(to) {
  const there = value => value !== undefined && value !== null && value !== ''
  const record = to.record === undefined && there(to.offset) ? to : to.record
  const fields = ['topic', 'partition', 'q', 'offset', 'time', 'after', 'group', 'subject'].map(name => [name, to[name]])
  return hash([['view', 'records'], ...fields, ['record', record && recordName(record)]].filter(([, value]) => there(value)))
}

// hrefInLog returns the address of a record's batch in the view of logs.
export const hrefInLog = record => hash({ view: 'logs', topic: record.topic, record: recordName(record) })

const hash = fields => `#${new URLSearchParams(fields)}`.replaceAll('%3A', ':').replaceAll('%40', '@')

// go shows a place. With replace, Back skips the place that is shown now.
export function go(to, { replace = false } = {}) {
  if (replace) location.replace(href(to))
  else location.hash = href(to)
}

// recordName names a record as oncelog why does: orders:0@12.
export const recordName = ({ topic, partition, offset }) => `${topic}:${partition}@${offset}`

// parseRecord is the reverse of recordName, and also accepts orders-0@12. It returns null for any other text.
export function parseRecord(name) {
  const [, topic, partition, offset] = /^([^:]+)[:-](\d{1,10})@(\d{1,16})$/.exec(name) ?? []
  return topic && partition < 2 ** 31 ? { topic, partition: Number(partition), offset: Number(offset) } : null
}
