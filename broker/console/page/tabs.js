// The page has two views: the records, and the logs with their requests and faults. The address selects one.
import { makerOf } from './demotopics.js'
import { href, place, showsRecords } from './records/address.js'
import { showRecords } from './records/view.js'
import { ask } from './server.js'

// many is the number of records from which an address that selects nothing opens the records.
const many = 200

const byId = id => document.getElementById(id)

let stopRecords = null

// chooseFirstView adds the view of records to an address that selects nothing, if the brokers have many records.
// Later records never change the view. The playground starts empty, and a saved session has only the logs.
export async function chooseFirstView() {
  const selects = () => /[#?&](view|topic|demo|faults|lesson)=/.test(location.search + location.hash)
  if (selects() || document.documentElement.dataset.broker || document.body.classList.contains('saved')) return
  const { topics } = await ask('GET', 'api/overview').catch(() => ({})) // the view of logs reports a server that fails
  const records = (topics ?? []).filter(t => !t.internal && !makerOf(t.name)).reduce((sum, t) => sum + t.records, 0)
  if (records >= many && !selects()) history.replaceState(history.state, '', href({}))
}

// showView shows the view that the address selects, and stops the view of records if that is the other one.
export function showView() {
  const records = showsRecords()
  document.body.classList.toggle('browsing', records)
  byId('records').hidden = !records
  byId('logs').hidden = records
  byId('to-records').setAttribute('aria-current', records && 'page')
  byId('to-logs').setAttribute('aria-current', !records && 'page')
  if (records) {
    byId('to-records').href = location.hash // the tab leads back to this place
    byId('to-logs').href = `#${new URLSearchParams({ view: 'logs', ...place().topic && { topic: place().topic } })}`
    stopRecords ??= showRecords(byId('records'), byId('search'))
  } else {
    stopRecords?.()
    stopRecords = null
  }
}
