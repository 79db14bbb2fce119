// In a saved page, this file replaces feed.js: it fills the store in one step.
import { session } from './session.js'

// follow loads the store that another page saved (panels/saving.js), or the final responses of the server's API together with a finding
// (oncelog try show).
export async function follow(store) {
  const { saved, finding, state, events } = session
  document.title = finding ? `${finding.title} · oncelog` : `oncelog session, saved ${saved}`
  if (session.store) return store.restore(session.store)
  store.finding = finding
  store.snapshot({ ...state, saved: state.at, live: true, read_only: true, faults: false, records: false })
  for (const event of events) store.add(event)
}
