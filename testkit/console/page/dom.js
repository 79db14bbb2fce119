// Describes elements and renders them into the page. Data from clients is always inserted as text: no string is ever parsed as markup.
import { marked } from './press.js'

const SVG = 'http://www.w3.org/2000/svg'

// h describes an HTML element: h('p', {class: 'soft'}, 'Hello ', h('b', {}, name)).
// Attributes and children that are null, undefined or false are left out.
//
// It creates no DOM element: most redraws change little, and unlike plain objects, detached elements stay in memory for a long time.
export const h = (tag, attributes, ...children) => describe(null, tag, attributes, children)

// s is like h, but describes an SVG element.
export const s = (tag, attributes, ...children) => describe(SVG, tag, attributes, children)

const describe = (space, tag, attributes, children) => ({ space, tag, attributes: attributes ?? {}, children })

const there = value => value !== null && value !== undefined && value !== false

// textOf returns the text of an attribute's value. ARIA attributes spell out true.
function textOf(name, value) {
  if (name === 'title' || name === 'aria-label') return inOrder(value)
  return value === true && !name.startsWith('aria-') ? '' : String(value)
}

// inOrder escapes the characters that change the direction of the following text, such as the page's own words after a name.
const inOrder = text => String(text).replace(/[\u202a-\u202e\u2066-\u2069]/g, c => `\\u${c.charCodeAt(0).toString(16)}`)

// flat flattens nested arrays of children, and drops null, undefined and false.
function flat(children, all = []) {
  for (const child of children) {
    if (Array.isArray(child)) flat(child, all)
    else if (there(child)) all.push(child)
  }
  return all
}

// show sets the children of parent. Matching nodes are updated in place, so that focus, selected text and running animations survive a
// redraw. An element with a data-key is matched even if it has moved.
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

// make creates the DOM node for a description.
export function make(next) {
  if (!next.tag) return document.createTextNode(inOrder(next))
  const element = next.space ? document.createElementNS(next.space, next.tag) : document.createElement(next.tag)
  update(element, next)
  return element
}

// update makes a DOM node match a description. It leaves the open attribute alone, which the user controls.
function update(node, next) {
  if (!next.tag) {
    const text = inOrder(next)
    if (node.data !== text) node.data = text
    return
  }
  const attributes = marked(next.attributes)
  for (const name in attributes) {
    if (!there(attributes[name])) continue
    const text = textOf(name, attributes[name])
    if (node.getAttribute(name) !== text) node.setAttribute(name, text)
  }
  for (const name of node.getAttributeNames()) if (!there(attributes[name]) && name !== 'open') node.removeAttribute(name)
  show(node, next.children)
}

// widthOf returns the width of a text in a drawing, in pixels.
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
