// @ts-check
// A row of boxes, which is how every log is drawn: a box has a name and some lines about it, and below it are its offsets and a note.
// A mark is a line between two boxes, with a label below them.
import { s, widthOf } from '../dom.js'
import { bold, canvas, lineHeight, paragraph, textSize, vertical, wrap } from '../drawing.js'
import { range } from '../words.js'

/** @import { Area } from '../drawing.js' */

/**
 * @typedef {object} Box
 * @property {string} key identifies it between redraws
 * @property {string} name
 * @property {string} class "batch" with a hue and a state, "ghost", or "marker" with a hue and "commit" or "abort"
 * @property {{ text: string, class?: string }[]} [lines] below the name
 * @property {number} [base] its first offset, if it has one
 * @property {number} [last] its last offset
 * @property {Note | null} [note]
 * @property {{ text: string, class: string, width: number }[]} [cells] one for each of the row's tracks
 * @property {string} [control] "commit" or "abort" draws a diamond
 * @property {number} [retries] each new one is animated
 * @property {string} [title] the accessible name
 * @property {object} [attributes]
 */

/** @typedef {{ text: string, class: string }} Note The classes twin, fate-lost and fate-dirty are red, and all others are amber. */

/**
 * @typedef {object} Mark
 * @property {string} name
 * @property {number} offset -1 if it has only a label
 * @property {string} text
 * @property {string} [class]
 * @property {string} [title]
 */

/**
 * @typedef {object} Options
 * @property {number} width in pixels
 * @property {string} label the accessible name
 * @property {number} [zoom] the scale: the smallest text is 12 pixels high at 1, and 16 pixels at 4/3
 * @property {number} [maxLines] the lines over which the boxes may wrap; older boxes are omitted
 * @property {Mark[]} [marks]
 * @property {{ id: string, name: string }[]} [tracks] lines of cells below the boxes, such as the states in a share group
 * @property {string} [blank] the text of a row without boxes
 */

/** @typedef {Box & { x: number, width: number, notes: string[] }} Placed */

const gap = 8
const lineGap = 12 // between the lines of a row that wraps
const margin = 5 // around the boxes, for their frames and the marks
const nameSize = 14
const leastWidth = 84
const markerWidth = 48
const diamond = 13 // half of its height

/**
 * boxRow draws boxes from left to right, and returns the drawing and the number of boxes that it omits.
 * @param {Box[]} boxes
 * @param {Options} options
 */
export function boxRow(boxes, options) {
  const { width: pixels, label, zoom = 1, maxLines = 1, marks = [], tracks = [], blank } = options
  const widths = widthsOf(boxes)
  const reserved = 2 * margin + Math.max(0, ...tracks.map(track => widthOf(track.name, textSize) + gap))
  const width = pixels / zoom
  const lines = arrange(boxes, widths, width - reserved, maxLines)
  const drawn = lines.flat()
  const boxHeight = 29 + lineHeight * Math.max(1, ...drawn.map(box => box.lines?.length ?? 0))
  const lineOf = (/** @type {Mark} */ mark) => lines.find(line => line.some(box => (box.last ?? -1) >= mark.offset)) ?? lines.at(-1)
  const parts = []
  let top = margin
  for (const line of lines) {
    const captions = boxHeight + lineHeight * (1 + Math.max(0, ...line.map(box => box.notes.length))) + 3
    const bottom = top + (line.length > 0 ? captions + tracks.length * lineHeight : boxHeight)
    const here = marks.filter(mark => (mark.offset < 0 ? lines.at(-1) : lineOf(mark)) === line)
    const below = top + boxHeight
    const taken = tracks.length > 0 ? [{ left: 0, right: width, top: below, bottom }] : line.map(box => captionArea(box, below))
    const ruler = rulerOf(here, line, { left: 0, right: width, top, bottom: below }, taken)
    parts.push(
      line.map(box => draw(box, top, boxHeight, box === drawn.find(one => one.base !== undefined))),
      line.length > 0 && tracks.map((track, i) => cells(track, i, line, top + captions + (i + 1) * lineHeight - 3)),
      ruler.marks,
    )
    top = Math.max(bottom, ruler.bottom) + lineGap
  }
  const nothing = boxes.length === 0 && s('text', { class: 'soft', x: 3 * margin, y: margin + boxHeight / 2 + 4 }, blank)
  return { drawing: canvas({ width, height: top - lineGap + 2, zoom, label }, parts, nothing), omitted: boxes.length - drawn.length }
}

/**
 * widthsOf returns the width of each box. Boxes with the same name are equally wide, so that a duplicate looks like its original.
 * @param {Box[]} boxes
 */
function widthsOf(boxes) {
  /** @type {Map<string, number>} */
  const widest = new Map()
  for (const box of boxes) widest.set(box.name, Math.max(widest.get(box.name) ?? 0, widthNeeded(box)))
  return boxes.map(box => Math.ceil(widest.get(box.name) ?? 0))
}

/** @param {Box} box */
function widthNeeded(box) {
  const offsets = widthOf(offsetsOf(box), textSize)
  if (box.control) return Math.max(markerWidth, offsets)
  const inside = [
    widthOf(box.name, nameSize, bold),
    ...(box.lines ?? []).map(line => widthOf(line.text, textSize, line.class ? bold : 400)),
  ]
  const words = box.note?.text.split(' ').map(word => widthOf(word, textSize, bold)) ?? []
  return Math.max(leastWidth, Math.max(...inside) + 16, offsets, ...words, ...(box.cells ?? []).map(cell => cell.width))
}

/** @param {Box} box */
const offsetsOf = box => (box.base === undefined ? '' : range(box.base, box.last))

/**
 * arrange places the newest boxes that fit on at most maxLines lines. It returns at least one line.
 * @param {Box[]} boxes
 * @param {number[]} widths
 * @param {number} space the width of a line
 * @param {number} maxLines
 * @returns {Placed[][]}
 */
function arrange(boxes, widths, space, maxLines) {
  const fits = (/** @type {number} */ used, /** @type {number} */ i) => used === 0 || used + widths[i] <= space
  let first = boxes.length
  for (let line = 0; line < maxLines; line++) {
    for (let used = 0; first > 0 && fits(used, first - 1); first--) used += widths[first - 1] + gap
  }
  /** @type {Placed[][]} */
  const lines = [[]]
  for (let i = first, used = 0; i < boxes.length; used += widths[i++] + gap) {
    if (!fits(used, i)) {
      lines.push([])
      used = 0
    }
    const { note } = boxes[i]
    lines[lines.length - 1].push({ ...boxes[i], x: margin + used, width: widths[i], notes: note ? wrap(note.text, widths[i]) : [] })
  }
  return lines
}

/**
 * captionArea returns the place of the offsets and the note below a box.
 * @param {Placed} box
 * @param {number} top
 * @returns {Area}
 */
const captionArea = ({ x, width, notes }, top) => ({ left: x, right: x + width, top, bottom: top + (1 + notes.length) * lineHeight + 2 })

/**
 * draw draws a box with its captions. The first one of a row spells out that its number is an offset.
 * @param {Placed} box
 * @param {number} top
 * @param {number} height
 * @param {boolean} first
 */
function draw(box, top, height, first) {
  const { width, note } = box
  const x = width / 2
  const offsets = offsetsOf(box)
  const spelled = `${box.base === box.last ? 'offset' : 'offsets'} ${offsets}`
  const below = height + lineHeight
  return s(
    'g',
    { class: box.class, 'data-key': box.key, transform: `translate(${box.x} ${top})`, ...box.attributes },
    box.title && s('title', {}, box.title),
    box.control ? marker(box, height) : body(box, height),
    offsets && s('text', { class: 'offsets', x, y: below }, first && widthOf(spelled, textSize) <= width ? spelled : offsets),
    note &&
      s(
        'g',
        { class: `remark ${note.class}` },
        s('rect', { width, height, rx: 6 }),
        paragraph(box.notes, { x, y: offsets ? below + lineHeight : below }),
      ),
  )
}

/**
 * @param {Placed} box
 * @param {number} height
 */
function body({ name, lines = [], width, retries }, height) {
  const x = width / 2
  const y = (height - lines.length * lineHeight) / 2 + 5
  return [
    s('rect', { class: 'body', width, height, rx: 6 }),
    s('text', { class: 'name', x, y }, name),
    lines.map((line, i) => s('text', { class: line.class ?? 'about', x, y: y + (i + 1) * lineHeight + 1 }, line.text)),
    Boolean(retries) && s('rect', { class: 'flying', 'data-key': `again${retries}`, width, height, rx: 6 }),
  ]
}

/**
 * @param {Placed} box
 * @param {number} height
 */
function marker({ name, control, width }, height) {
  const x = width / 2
  const y = (height - lineHeight) / 2
  return [
    s('path', { class: 'body', d: `M${x} ${y - diamond}L${x + diamond} ${y}L${x} ${y + diamond}L${x - diamond} ${y}Z` }),
    s('path', { class: 'sign', d: control === 'commit' ? `M${x - 5} ${y}l3.5 4l6.5 -8` : `M${x - 4} ${y - 4}l8 8m0 -8l-8 8` }),
    s('text', { class: 'about', x, y: y + diamond + 14 }, name),
  ]
}

/**
 * cells draws track i below a line of boxes. The name of the track follows the last box.
 * @param {{ id: string, name: string }} track
 * @param {number} i
 * @param {Placed[]} line
 * @param {number} y
 */
function cells(track, i, line, y) {
  const last = line[line.length - 1]
  const cell = (/** @type {Placed} */ { cells, base, x, width }) =>
    cells?.[i] && s('text', { class: cells[i].class, 'data-key': base, 'data-of': base, x: x + width / 2, y }, cells[i].text)
  return s(
    'g',
    { class: 'shared', 'data-shared': track.id, 'aria-hidden': 'true' },
    line.map(cell),
    s('text', { class: 'by', 'data-key': 'by', x: last.x + last.width + gap, y }, track.name),
  )
}

/**
 * rulerOf draws the marks of a line of boxes, which takes up an area. It returns them with the lower edge of their labels.
 * @param {Mark[]} marks
 * @param {Placed[]} line
 * @param {Area} area
 * @param {Area[]} captions
 */
function rulerOf(marks, line, area, captions) {
  /** @type {Area[]} */
  const labels = []
  const placed = marks
    .toSorted((a, b) => b.offset - a.offset) // labels extend to the right, so that a longer line passes them on their left
    .map(mark => {
      const at = positionOf(mark.offset, line)
      const lines = wrap(mark.text, area.right - 2 * gap)
      const label = labelArea(at?.x ?? 0, lines, area, [...captions, ...labels])
      labels.push(label)
      return { mark, at, lines, label }
    })
  const drawn = placed.map(({ mark, at, lines, label }) =>
    s(
      'g',
      { class: `mark ${mark.class ?? ''}`, 'data-mark': mark.name, 'data-key': mark.name, 'data-offset': mark.offset },
      mark.title && s('title', {}, mark.title),
      at &&
        s('path', {
          d: vertical(at.x, at.within ? area.bottom : area.top - 4, label.bottom, at.within ? [...captions, ...labels] : labels),
        }),
      paragraph(lines, { x: label.left + 2, y: label.top + lineHeight }),
    ),
  )
  return { marks: drawn, bottom: Math.max(area.bottom, ...labels.map(label => label.bottom)) }
}

/**
 * labelArea places the label of a mark at x below an area and what is taken: right of the mark, left of it, or else below it.
 * @param {number} x
 * @param {string[]} lines
 * @param {Area} area
 * @param {Area[]} taken
 * @returns {Area}
 */
function labelArea(x, lines, area, taken) {
  const width = Math.max(...lines.map(line => widthOf(`${line} `, textSize, bold))) + 4
  const beside = [x + 4, x - 4 - width].find(left => left >= 0 && left + width <= area.right)
  const left = beside ?? Math.max(0, Math.min(x - width / 2, area.right - width))
  const near = taken.filter(other => other.left < left + width + 2 && left - 2 < other.right)
  const top = Math.max(area.bottom, ...near.map(other => other.bottom)) + (beside === undefined ? 6 : 0)
  return { left, right: left + width, top, bottom: top + lines.length * lineHeight + 4 }
}

/**
 * positionOf returns the place of an offset: before or within its box, or after the last one. It is null if the offset is not drawn.
 * @param {number} offset
 * @param {Placed[]} line
 */
function positionOf(offset, line) {
  const stored = line.flatMap(({ base, last, x, width }) => (base === undefined ? [] : [{ base, last: last ?? base, x, width }]))
  if (offset < (stored[0]?.base ?? 0)) return null
  const box = stored.find(one => one.last >= offset)
  if (box && offset > box.base) return { x: box.x + (box.width * (offset - box.base)) / (box.last - box.base + 1), within: true }
  const newest = stored.at(-1)
  return { x: box ? box.x - gap / 2 : newest ? newest.x + newest.width + gap / 2 : 1, within: false }
}
