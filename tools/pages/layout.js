// What is wrong with the layout of this page, as a list of sentences: text over other text or over a line of a drawing, text that is
// cut off or covered, and text within the selector scope that is rendered smaller than least pixels.
//
// Text may scroll out of sight, end in an ellipsis, or lie under something that floats: a dialog, a sticky heading, or a panel with a
// shadow. Whether text is covered is known only within the window.
async (scope, least) => {
  // The console redraws shortly after a panel got narrower. Until then, the browser shrinks its drawings.
  const isShrunk = svg => svg.checkVisibility() && svg.getBoundingClientRect().width < svg.getAttribute('width') - 1
  for (const end = Date.now() + 10000; Date.now() < end && [...document.querySelectorAll('.drawing')].some(isShrunk);) {
    await new Promise(done => setTimeout(done, 20))
  }
  for (const moving of document.getAnimations()) if (moving.effect.getComputedTiming().endTime < Infinity) moving.finish()
  const found = new Set()
  const styles = new Map()
  const styleOf = e => styles.get(e) ?? styles.set(e, getComputedStyle(e)).get(e)
  const lineage = e => e ? [e, ...lineage(e.parentElement)] : []
  const isShown = e => e.checkVisibility({ visibilityProperty: true, opacityProperty: true }) &&
    !lineage(e).some(one => styleOf(one).clipPath === 'inset(50%)') // that is for screen readers alone
  const floats = e => e.matches('dialog, [popover]') || styleOf(e).position === 'sticky' ||
    /fixed|absolute/.test(styleOf(e).position) && styleOf(e).boxShadow !== 'none'
  const layerOf = e => lineage(e).find(floats)
  const common = (a, b) => ({
    left: Math.max(a.left, b.left), right: Math.min(a.right, b.right), top: Math.max(a.top, b.top), bottom: Math.min(a.bottom, b.bottom),
  })
  const hasArea = r => r.right - r.left > 1 && r.bottom - r.top > 1
  const exceedsX = (r, box) => r.left < box.left - 1 || r.right > box.right + 1
  const exceedsY = (r, box) => r.top < box.top - 1 || r.bottom > box.bottom + 1
  const nameOf = e => e.localName + (e.id ? `#${e.id}` : [...e.classList].map(name => `.${name}`).join(''))

  // clippers returns the elements that limit where the content of e is drawn.
  function clippers(e) {
    const all = []
    let position = 'static'
    for (const one of lineage(e)) {
      const style = styleOf(one)
      if (position === 'fixed' || one === document.body) break
      if (position === 'absolute' && style.position === 'static') continue
      position = style.position
      if (style.overflow !== 'visible' && !/^(inline|contents)$/.test(style.display)) all.push(one)
    }
    return all
  }

  // visiblePart returns the part of a line of text that is not scrolled away or cut off, and reports the latter.
  function visiblePart(r, e, what) {
    for (const one of clippers(e)) {
      const style = styleOf(one), box = one.getBoundingClientRect()
      const cutX = /hidden|clip/.test(style.overflowX) && exceedsX(r, box) && style.textOverflow !== 'ellipsis'
      const cutY = /hidden|clip/.test(style.overflowY) && exceedsY(r, box) && style.webkitLineClamp === 'none'
      if (hasArea(r) && (cutX || cutY)) found.add(`${what} is cut off by ${nameOf(one)}`)
      r = common(r, box)
    }
    return r
  }

  // checkFrames reports text of a drawing that leaves the drawing, or the box in which it stands.
  function checkFrames(r, e, what) {
    const drawing = e.ownerSVGElement.getBoundingClientRect()
    if (exceedsX(r, drawing) || exceedsY(r, drawing)) found.add(`${what} runs out of its drawing`)
    const box = e.closest('g')?.querySelector(':scope > rect')?.getBoundingClientRect()
    if (box && hasArea(common(r, box)) && (exceedsX(r, box) || exceedsY(r, box))) found.add(`${what} runs out of its box`)
  }

  const isOpaque = color => color !== 'none' && !/^rgba\(.*, 0(\.[0-4]\d*)?\)$|\/ 0(\.[0-4]\d*)?\)$/.test(color)
  const paints = e => e instanceof SVGGeometryElement ? isOpaque(styleOf(e).fill) && styleOf(e).fillOpacity >= 0.5
    : isOpaque(styleOf(e).backgroundColor)

  function checkCover({ r, e, what, layer }) {
    if (r.bottom - r.top < 4) return // the rest is scrolled away, and a point so near to the pane's edge also hits its neighbor
    for (const x of [r.left + 2, (r.left + r.right) / 2, r.right - 2]) {
      const stack = document.elementsFromPoint(x, (r.top + r.bottom) / 2)
      const above = stack.slice(0, Math.max(0, stack.findIndex(one => one === e || one === e.closest('text'))))
      const cover = above.find(one => !e.contains(one) && paints(one) && isShown(one) && layerOf(one) === layer)
      if (cover) found.add(`${what} is covered by ${nameOf(cover)}`)
    }
  }

  // touches reports whether a line or a path, whose bounds are given, is drawn within r.
  function touches({ shape, bounds }, r) {
    const area = common(r, { left: bounds.left - 1, right: bounds.right + 1, top: bounds.top - 1, bottom: bounds.bottom + 1 })
    if (area.right < area.left || area.bottom < area.top) return false
    const inverse = shape.getScreenCTM().inverse(), { stroke, fill } = styleOf(shape)
    for (let x = area.left; x <= area.right; x += 0.5) {
      for (let y = area.top; y <= area.bottom; y += 0.5) {
        const point = new DOMPoint(x, y).matrixTransform(inverse)
        if (stroke !== 'none' && shape.isPointInStroke(point) || fill !== 'none' && shape.isPointInFill(point)) return true
      }
    }
    return false
  }

  const texts = [] // one for each line of text
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT), range = document.createRange()
  while (walker.nextNode()) {
    const node = walker.currentNode, e = node.parentElement, what = `"${node.data.trim().slice(0, 40)}"`
    if (!node.data.trim() || !isShown(e) || e.matches('details:not([open])')) continue
    const drawn = e instanceof SVGGraphicsElement
    const size = parseFloat(styleOf(e).fontSize) * (drawn ? e.getScreenCTM().d : e.currentCSSZoom)
    if (size < least - 0.05 && e.closest(scope)) found.add(`${what} is ${size.toFixed(1)} px high, want at least ${least}`)
    range.selectNodeContents(node)
    for (const { left, right, top, bottom, height } of range.getClientRects()) {
      const ink = { left, right, top: top + height * 0.2, bottom: bottom - height * 0.1 } // a line is higher than its letters
      if (drawn && hasArea(ink)) checkFrames(ink, e, what)
      const r = visiblePart(ink, e, what)
      if (hasArea(r)) texts.push({ r, e, node, what, layer: layerOf(e) })
    }
  }
  if (!texts.some(text => text.e.closest(scope))) found.add(`${scope} has no text`)

  const shapes = [...document.querySelectorAll('svg :is(line, path)')].filter(shape => !shape.closest('defs') && isShown(shape))
    .map(shape => ({ shape, bounds: shape.getBoundingClientRect() }))
  texts.sort((a, b) => a.r.top - b.r.top)
  for (const [i, a] of texts.entries()) {
    checkCover(a)
    for (let j = i + 1; j < texts.length && texts[j].r.top < a.r.bottom; j++) {
      const b = texts[j]
      if (a.node !== b.node && a.layer === b.layer && hasArea(common(a.r, b.r))) found.add(`${a.what} overlaps ${b.what}`)
    }
    const line = shapes.find(one => one.shape.ownerSVGElement === a.e.ownerSVGElement && touches(one, a.r))
    if (line) found.add(`${a.what} touches a line of ${nameOf(line.shape.parentElement)}`)
  }
  return [...found].slice(0, 20)
}
