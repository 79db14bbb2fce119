// The console has three views: the start, the records, and the logs with their requests and faults. The address selects one.
import { isUserTopic } from './demotopics.js'
import { href, place, showsRecords } from './records/address.js'
import { showRecords } from './records/view.js'
import { ask } from './server.js'

const byId = id => document.getElementById(id)
const isSaved = () => document.body.classList.contains('saved')
const selectsNothing = () => !/[#?&](view|topic|demo|faults|lesson|record)=/.test(location.search + location.hash)

let stopRecords = null

// showsStart reports whether the address selects the start. A saved session has only the logs.
export const showsStart = () => !isSaved() && (selectsNothing() || new URLSearchParams(location.hash.slice(1)).get('view') === 'start')

// chooseFirstView adds the view of records to an address that selects nothing, if the user has topics.
// While no broker runs, it adds the view that can start one. Later topics never change the view. The playground starts empty.
export async function chooseFirstView() {
  if (!selectsNothing() || document.documentElement.dataset.broker || isSaved()) return
  const { topics, status } = await ask('GET', 'api/overview').catch(error => error) // the header reports a server that fails
  if (status === 503 && selectsNothing()) history.replaceState(history.state, '', '#view=logs')
  if (topics?.some(isUserTopic) && selectsNothing()) history.replaceState(history.state, '', href({}))
}

// showView shows the view that the address selects, and stops the view of records if that is another one.
export function showView() {
  const records = showsRecords(), start = showsStart()
  document.body.classList.toggle('browsing', records)
  document.body.classList.toggle('starting', start)
  for (const [id, shown] of Object.entries({ start, records, logs: !start && !records })) {
    byId(id).hidden = !shown
    byId(`to-${id}`).setAttribute('aria-current', shown && 'page')
  }
  if (records) {
    byId('to-records').href = location.hash // the tab leads back to this place
    byId('to-logs').href = `#${new URLSearchParams({ view: 'logs', ...place().topic && { topic: place().topic } })}`
    stopRecords ??= showRecords(byId('records'), byId('search'))
  } else {
    stopRecords?.()
    stopRecords = null
  }
}
