// linked returns the choices in a link, such as #demo=lost-answer&topic=orders&faults=lose-response%20api%3DProduce, or the same after a
// question mark. faults may be repeated; they are offered, not injected. #lesson=acks opens a lesson, and with &only hides everything
// else. #record=orders:0@12 selects the batch with that record.
export function linked(location) {
  const all = [new URLSearchParams(location.hash.slice(1)), new URLSearchParams(location.search)]
  const one = name => all.map(given => given.get(name)).find(Boolean) ?? ''
  const here = new URLSearchParams(location.hash.slice(1))
  return {
    lesson: here.get('lesson') ?? '', only: here.has('only'), record: here.get('record') ?? '',
    demo: one('demo'), topic: one('topic'), faults: all.flatMap(given => given.getAll('faults')).filter(Boolean),
  }
}

// remember puts a choice into the page's address, so that a reload keeps it, and a copy of the address links to it.
export function remember(name, value) {
  const url = new URL(location)
  const behind = new URLSearchParams(url.hash.slice(1))
  url.searchParams.delete(name)
  behind.delete('record') // it belongs to the previous choice
  if (value) behind.set(name, value)
  else behind.delete(name)
  url.hash = behind
  history.replaceState(history.state, '', url)
}
