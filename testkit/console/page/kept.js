// Stores the progress of the course between visits. If the browser forbids storage, each visit starts afresh.
const place = 'oncelog-course'

export function kept() {
  try {
    const { done } = JSON.parse(localStorage.getItem(place)) ?? {}
    return { done: Array.isArray(done) ? done : [] }
  } catch {
    return { done: [] }
  }
}

export function keep(progress) {
  try {
    localStorage.setItem(place, JSON.stringify(progress))
  } catch { /* the course works without storage */ }
}
