// A broker that a fault kills, pauses or isolates emits an event for that, and so does the fault. This file finds such duplicates.

// outages maps each such fault to the broker's states after it starts and after it ends.
const outages = { kill: ['killed', 'started'], pause: ['paused', 'resumed'], isolate: ['isolated', 'rejoined'] }

// echoesOf returns the events that need not be shown, because another event reports the same change. A fault that changed nothing is
// not an echo. If a fault hit a request, the fault's event is kept, since it has more detail.
export function echoesOf(events) {
  const newest = new Map(), begun = new Set(), echoes = new Set()
  for (const e of events) {
    if (e.kind === 'broker') {
      newest.set(e.node, e)
      newest.set(undefined, e) // for a fault that does not name its broker
    }
    if (e.kind !== 'fault' || !outages[e.state]) continue
    const [began, ended] = outages[e.state], broker = newest.get(e.node)
    const change = e.lasting ? began : begun.has(e.rule) && ended
    if (e.lasting) begun.add(e.rule)
    if (broker?.state === change) echoes.add(e.api === undefined ? e : broker)
  }
  return echoes
}
