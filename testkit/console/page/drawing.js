// @ts-check
// What the drawings of logs and requests share. They are laid out in units of their own, which are pixels at a zoom of 1.
import { s, widthOf } from './dom.js'

/** @typedef {{ left: number, right: number, top: number, bottom: number }} Area */

export const textSize = 12 // of the smallest text
export const lineHeight = 15
export const bold = 650

/**
 * canvas draws an SVG of the given size in units, enlarged by zoom.
 * @param {{ width: number, height: number, zoom: number, label: string, kind?: string }} frame its accessible name is label
 * @param {...unknown} children
 */
export function canvas({ width, height, zoom, label, kind = '' }, ...children) {
  const size = { width: width * zoom, height: height * zoom, viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: 'xMinYMin' }
  return s('svg', { class: `drawing ${kind}`, ...size, role: 'group', 'aria-label': label }, children)
}

/**
 * wrap splits a text at its spaces into lines that fit a width, in bold type. A longer word gets a line of its own.
 * @param {string} text
 * @param {number} width
 */
export function wrap(text, width) {
  /** @type {string[]} */
  const lines = []
  for (const word of text.split(' ')) {
    const longer = `${lines.at(-1)} ${word}`
    if (lines.length > 0 && widthOf(longer, textSize, bold) <= width) lines[lines.length - 1] = longer
    else lines.push(word)
  }
  return lines
}

/**
 * paragraph draws lines as one text. The first baseline is at y.
 * @param {string[]} lines
 * @param {{ x: number, y: number, class?: string }} at
 */
export function paragraph(lines, at) {
  const spans = lines.map((line, i) => s('tspan', { x: at.x, y: at.y + i * lineHeight }, i < lines.length - 1 ? `${line} ` : line))
  return s('text', { class: at.class }, spans)
}

/**
 * vertical returns the path of a vertical line that is interrupted wherever it would cross a label.
 * @param {number} x
 * @param {number} top
 * @param {number} bottom
 * @param {Area[]} labels
 */
export function vertical(x, top, bottom, labels) {
  const crossed = labels.filter(a => a.left <= x && x <= a.right && a.top < bottom).sort((a, b) => a.top - b.top)
  let path = ''
  for (const area of [...crossed, { top: bottom, bottom }]) {
    if (area.top > top) path += `M${x} ${top}V${area.top}`
    top = Math.max(top, area.bottom)
  }
  return path
}
