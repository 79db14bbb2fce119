// Elements, and how they come onto the page. Whatever a client has sent is put here
// as text: no string is ever read as markup.

const SVG = 'http://www.w3.org/2000/svg'

// h describes an HTML element: h('p', {class: 'soft'}, 'Hello ', h('b', {}, name)).
// Attributes and children that are null, undefined or false are left out.
//
// It makes no element: most redraws change little, and unlike plain objects, elements that
// nobody shows stay in memory for long.
export const h = (tag, attributes, ...children) => describe(null, tag, attributes, children)

// s describes an SVG element likewise.
export const s = (tag, attributes, ...children) => describe(SVG, tag, attributes, children)

const describe = (space, tag, attributes, children) => ({ space, tag, attributes: attributes ?? {}, children })

const there = value => value !== null && value !== undefined && value !== false

// textOf is the value of an attribute. Those of ARIA say true in words.
function textOf(name, value) {
  if (name === 'title' || name === 'aria-label') return inOrder(value)
  return value === true && !name.startsWith('aria-') ? '' : String(value)
}

// inOrder spells out the characters that change the direction of the text after them, such as the page's own words after a name.
const inOrder = text => String(text).replace(/[\u202a-\u202e\u2066-\u2069]/g, c => `\\u${c.charCodeAt(0).toString(16)}`)

// flat lists children without the arrays around them.
function flat(children, all = []) {
  for (const child of children) {
    if (Array.isArray(child)) flat(child, all)
    else if (there(child)) all.push(child)
  }
  return all
}

// show gives parent these children. What is alike stays as it is, so that focus,
// selected text and running animations outlive a redraw. An element with a data-key
// is found again wherever it has moved to.
export function show(parent, ...children) {
  let old = parent.firstChild, keyed = null
  for (const next of flat(children)) {
    const key = String(next.attributes?.['data-key'] ?? '')
    const same = key ? (keyed ??= byKey(parent)).get(key) : keyOf(old) ? null : old
    if (!same || !alike(same, next)) {
      parent.insertBefore(make(next), old)
      continue
    }
    if (same === old) old = old.nextSibling
    else parent.insertBefore(same, old)
    update(same, next)
  }
  while (old) {
    const gone = old
    old = old.nextSibling
    gone.remove()
  }
}

const keyOf = node => node?.getAttribute?.('data-key')

function byKey(parent) {
  const keyed = new Map()
  for (let node = parent.firstChild; node; node = node.nextSibling) if (keyOf(node)) keyed.set(keyOf(node), node)
  return keyed
}

const alike = (node, next) => next.tag ? node.localName === next.tag : node.nodeType === Node.TEXT_NODE

// make makes what is described.
export function make(next) {
  if (!next.tag) return document.createTextNode(inOrder(next))
  const element = next.space ? document.createElementNS(next.space, next.tag) : document.createElement(next.tag)
  update(element, next)
  return element
}

// update makes a node of the page as it is described. Whether details are open is the
// reader's choice.
function update(node, next) {
  if (!next.tag) {
    const text = inOrder(next)
    if (node.data !== text) node.data = text
    return
  }
  const { attributes } = next
  for (const name in attributes) {
    if (!there(attributes[name])) continue
    const text = textOf(name, attributes[name])
    if (node.getAttribute(name) !== text) node.setAttribute(name, text)
  }
  for (const name of node.getAttributeNames()) if (!there(attributes[name]) && name !== 'open') node.removeAttribute(name)
  show(node, next.children)
}

// widthOf is how wide a text is in a drawing, in pixels.
export function widthOf(text, size, weight = 400) {
  const key = `${weight} ${size} ${text}`
  if (widths.size > 5000) widths.clear()
  if (!widths.has(key)) {
    pen ??= document.createElement('canvas').getContext('2d')
    pen.font = `${weight} ${size}px ${getComputedStyle(document.body).fontFamily}`
    widths.set(key, pen.measureText(text).width)
  }
  return widths.get(key)
}

const widths = new Map()
let pen
