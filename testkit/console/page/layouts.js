// @ts-check
// Finds the largest picture of a scene that fits the window. If the logs do not fit beside the requests, they take the whole width.

/**
 * @typedef {object} Fit
 * @property {number} scale of the logs, in units
 * @property {number} maxLines over which a log may wrap
 * @property {boolean} [titlesBeside] whether the titles of logs stand beside them, which takes width and saves height
 * @property {boolean} [tight] whether the space below the picture is small
 * @property {boolean} [wide] whether the column beside the picture is closed
 * @property {boolean} [plain] whether the logs have only their records, without markers, marks and the ledger's notes
 * @property {number} [columns] of logs
 */

/**
 * @typedef {object} Sizes in pixels
 * @property {number} unit the zoom at which the smallest text of a drawing is as high as the smallest text of the stage
 * @property {number} zoom of the logs
 * @property {number} width of the picture
 * @property {number} titleWidth
 * @property {{ width: number, height: number }} side the column beside the picture
 */

/** @typedef {Fit & Sizes} Layout */

const wide = { scale: 1, wide: true, tight: true, titlesBeside: true }

/** @type {Fit[]} in order of preference */
const fits = [
  ...[1.6, 1.4, 1.25, 1.12, 1].map(scale => ({ scale, maxLines: 1 })),
  { scale: 1, maxLines: 3 },
  { scale: 1, maxLines: 3, tight: true },
  { scale: 1, maxLines: 3, tight: true, titlesBeside: true },
  { ...wide, scale: 1.25, maxLines: 1 },
  { ...wide, maxLines: 3 },
  { ...wide, maxLines: 2, plain: true },
  { ...wide, maxLines: 1, plain: true, columns: 2 },
]

/** @type {Fit[]} */
const forFindings = [
  { ...wide, maxLines: 1, tight: false },
  { ...wide, maxLines: 1 },
  { scale: 1, maxLines: 1, tight: true },
]

/** @type {Fit} for a narrow window, in which the parts of a scene stand below each other and the page scrolls */
const stacked = { scale: 1, maxLines: 6 }

const titleEms = 7 // as in stage.css
const phone = 600 // pixels: in a narrower window, drawings have their normal size

/** Within a scene, a picture only shrinks, so that it does not jump back and forth. */
let last = { key: '', fit: 0 }

/**
 * drawFitting calls draw with ever smaller layouts until the picture fits.
 * @param {HTMLElement} stage
 * @param {import('./run.js').Run} run
 * @param {(layout: Layout) => void} draw
 */
export function drawFitting(stage, run, draw) {
  const isStacked = getComputedStyle(stage).getPropertyValue('--stacked') !== ''
  const compares = run.scenes.at(-1)?.steps.some(step => step.finding) // its findings replace the logs
  const candidates = isStacked ? [stacked] : (compares ? forFindings : fits).filter(fit => !(fit.wide && run.tab))
  const key = [run.name, run.scenes[0]?.began, run.scenes.length, run.rewinds, run.tab, compares, innerWidth, innerHeight].join()
  if (last.key !== key) last = { key, fit: 0 }
  for (; ; last.fit++) {
    const fit = candidates[last.fit]
    const before = measure(stage, fit)
    draw(before)
    const after = measure(stage, fit)
    if (JSON.stringify(after) !== JSON.stringify(before)) draw(after) // again in the same frame, now that its columns have their size
    if (last.fit === candidates.length - 1 || hasRoom(stage, fit)) return
  }
}

/**
 * @param {HTMLElement} stage
 * @param {Fit} fit
 * @returns {Layout}
 */
function measure(stage, fit) {
  const em = parseFloat(getComputedStyle(stage).fontSize)
  const unit = innerWidth < phone ? 1 : (em + 0.1) / 12
  const width = (stage.querySelector('#scenes') ?? stage).clientWidth
  const requests = stage.querySelector('#requests')
  const side = { width: requests?.clientWidth || width, height: requests?.clientHeight ?? 0 }
  return { ...fit, unit, zoom: unit * fit.scale, width, titleWidth: Math.ceil(titleEms * em), side }
}

/**
 * hasRoom reports whether the picture is whole. Only a log that wraps may omit its oldest batches.
 * @param {HTMLElement} stage
 * @param {Fit} fit
 */
function hasRoom(stage, fit) {
  const picture = stage.querySelector('#scenes')
  return !picture || (picture.scrollHeight <= picture.clientHeight && (fit.maxLines > 1 || !picture.querySelector('.omitted')))
}
