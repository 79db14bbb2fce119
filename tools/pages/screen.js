// Adds look to the probe of a page, in a browser or in headless.mjs. It waits for the next redraw, and returns what a learner sees: the
// fields of the type screen. Bold text has *stars*, and code has `backticks`, as in lessons.js.
(() => {
  const { probe, fetch } = globalThis, marks = { b: '*', code: '`' }
  let busy = 0, ruling = 0, drawn = () => {}
  globalThis.fetch = (path, options) => {
    if (options.method === 'GET') return fetch(path, options)
    const rules = Number(path.startsWith('api/faults'))
    busy++
    ruling += rules
    return fetch(path, options).finally(() => {
      busy--
      ruling -= rules
    })
  }
  probe.store.onChange(() => drawn())

  const textOf = node => node.tag ? [marks[node.tag], ...node.children.map(textOf), marks[node.tag]].join('') : node

  function read(node, screen, broker) {
    if (!node.tag) return
    const { tag, attributes: a, children } = node, field = a.id && document.getElementById(a.id)
    if (a['data-state'] === 'done') screen.done++
    if (a['data-state'] === 'now') screen.step = textOf(children[1])
    if (a['aria-busy']) screen.busy++ // an action can go on after its request
    if (a['data-done']) screen.finished = true
    if (a.class === 'hint') screen.hint = textOf(node)
    if (a['data-key'] === 'said') screen.said = textOf(node)
    if (['consumers', 'got'].includes(a.class)) screen.clients += textOf(node)
    if (tag === 'button' && !a['aria-disabled']) {
      screen.buttons.push({ name: textOf(node), action: a['data-do'], arg: String(a['data-arg'] ?? ''), broker })
    }
    if (tag === 'input' || tag === 'select') {
      const options = children.filter(option => option.tag && !option.attributes.disabled).map(option => String(option.attributes.value))
      screen.fields[a.id] = { value: a.type === 'checkbox' ? String(field.checked) : field.value, options }
    }
    for (const child of children) read(child, screen, Number(a['data-node'] ?? broker))
  }

  // The server reuses a snapshot that the test has just asked for, so the page may need another one to reach an event.
  probe.look = async event => {
    const response = probe.store.live.told < event && await fetch('api/state', { method: 'GET' })
    if (response?.ok) probe.store.snapshot(JSON.parse(await response.text()))
    return nextScreen()
  }

  const nextScreen = () => new Promise(resolve => {
    drawn = () => {
      const topic = document.getElementById('send-topic')?.value
      const { live, last } = probe.store
      const event = Math.min(live.stale ? live.event : live.told, last)
      const screen = { done: 0, clients: '', buttons: [], fields: {}, busy, ruling, topic, event }
      for (const root of probe.roots()) read(root, screen, 0)
      drawn = () => {}
      resolve(screen)
    }
    probe.store.changed()
  })
})()
