// Runs the course's modules of the console in Node.js, against a real broker. It replaces main.js, the style sheets and the browser: it
// keeps the descriptions that the panels return, and the values of the form. It evaluates each line of its input, which is a JSON string
// with an expression, and prints the result as JSON. Arguments: the directory of the modules, the console's address, and the lesson.
import { request } from 'node:http'
import { createInterface } from 'node:readline'
import { pathToFileURL } from 'node:url'

const [directory, address, lesson] = process.argv.slice(2)
const fields = new Map() // by id
const body = { classList: { toggle() {} }, dataset: {} }
const nothing = () => {}

// Node's own fetch would take most of the CPU time of a run.
const fetch = (path, { method, headers, body }) => new Promise((resolve, reject) => {
  request(new URL(path, address), { method, headers }, async response => {
    const text = Buffer.concat(await response.toArray()).toString()
    resolve({ ok: response.statusCode < 300, status: response.statusCode, text: async () => text })
  }).on('error', reject).end(body)
})

class EventSource {
  #closed = false
  #request
  #type = '' // of the event that is being read
  constructor(path) {
    const fail = () => this.#closed || this.onerror?.()
    this.#request = request(new URL(path, address), response => {
      this.onopen?.()
      createInterface({ input: response }).on('error', fail).on('close', fail).on('line', line => this.#closed || this.#take(line))
    }).on('error', fail).end()
  }
  #take(line) {
    if (line === '') this.#type = ''
    if (line.startsWith('event: ')) this.#type = line.slice('event: '.length)
    if (line.startsWith('data: ')) this[`on${this.#type || 'message'}`]?.({ data: line.slice('data: '.length) })
  }
  addEventListener(type, listener) { this[`on${type}`] = listener }
  close() {
    this.#closed = true
    this.#request.destroy()
  }
}

Object.assign(globalThis, {
  fetch, EventSource, addEventListener: nothing, scrollTo: nothing, requestAnimationFrame: setImmediate,
  location: new URL(`${address}/#lesson=${lesson}`), history: { replaceState: nothing },
  document: {
    body: { classList: { contains: () => false } }, documentElement: { dataset: {} }, addEventListener: nothing, querySelector: () => null,
    getElementById: id => fields.get(id) ?? null,
  },
})

const load = name => import(pathToFileURL(`${directory}/${name}.js`))
const [{ Store }, { View }, { follow }, course, sending, cluster, { actions, askFaults, faults }] = await Promise.all(
  ['store', 'view', 'feed', 'panels/course', 'panels/sending', 'panels/cluster', 'panels/faults'].map(load))

const store = new Store()
const page = { topic: '', rules: [], demos: [], more: {}, lesson, running: null }
const does = { ...course.actions, ...sending.actions, ...cluster.actions, ...actions }

// tidy returns descriptions with flat lists of children, and without those that isHidden selects.
const tidy = (nodes, isHidden = nothing) => [nodes].flat(Infinity).filter(node => ![null, undefined, false].includes(node))
  .filter(node => !node.tag || !isHidden(node.attributes))
  .map(node => node.tag ? { ...node, children: tidy(node.children, isHidden) } : String(node))

// keepField updates the value of a field as a browser does: a choice lasts while its option exists.
function keepField({ tag, attributes, children = [] }) {
  if (tag !== 'input' && tag !== 'select') return children.forEach(keepField)
  const field = fields.get(attributes.id) ?? { checked: attributes.checked }
  const options = children.map(option => String(option.attributes.value))
  if (tag === 'select' ? !options.includes(field.value) : !field.isEdited) field.value = options[0] ?? String(attributes.value ?? '')
  fields.set(attributes.id, Object.assign(field, { valueAsNumber: Number(field.value) }))
}

let roots = []

function draw() {
  const view = new View(store, page.topic, null)
  view.scene = course.sceneOf(view)
  course.arrange(body, page, store)
  const shows = name => body.dataset.shows.split(' ').includes(name), form = sending.draw(view, page)
  const isHidden = ({ for: id, class: name }) => id?.startsWith('send-') ? id !== 'send-value' && !shows(id.slice('send-'.length))
    : String(name).startsWith('reading') && !shows('read')
  tidy(form).forEach(keepField)
  roots = [
    ...tidy([course.clients(view), course.draw(view, page), shows('cluster') && cluster.draw(view, page)]),
    ...tidy(shows('send') && form, isHidden), ...tidy(shows('faults') && faults(view, page), ({ class: name }) => name === 'more'),
  ]
}

globalThis.probe = {
  store,
  roots: () => roots,
  async press(name, arg) {
    await does[name](arg, page, store)
    store.changed()
  },
  edit(id, property, value) {
    Object.assign(fields.get(id), { [property]: value, isEdited: true })
    store.changed()
  },
}

store.onChange(draw)
await follow(store, () => askFaults(page).then(() => store.changed()))
await askFaults(page)
await course.open(page, store)
for await (const line of createInterface({ input: process.stdin })) console.log(JSON.stringify(await (0, eval)(JSON.parse(line)) ?? null))
process.exit()
