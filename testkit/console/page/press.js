// The buttons whose request is under way. Such a button shows that, and cannot start another request.
// A double click presses only the button that the user has seen.

/** @type {Map<string | Element, Promise<unknown>>} by the key of the button */
const underWay = new Map()

// A redraw can replace a button with data-do, so its action and argument identify it.
const keyOf = (action, arg) => `${action} ${arg ?? ''}`

const marks = { 'aria-disabled': true, 'aria-busy': true }

/**
 * press calls the action of a button, unless its last one is still under way. An action that returns a promise is under way until
 * that settles. The caller then redraws a button with data-do.
 * @type {(button: HTMLElement, action: () => unknown) => Promise<void>}
 */
export async function press(button, action) {
  const key = button.dataset.do ? keyOf(button.dataset.do, button.dataset.arg) : button
  if (underWay.has(key)) return
  const result = action()
  if (!(result instanceof Promise)) return
  underWay.set(key, result)
  for (const name in marks) button.setAttribute(name, 'true')
  try {
    await result
  } finally {
    if (underWay.get(key) === result) underWay.delete(key)
    if (key === button) for (const name in marks) button.removeAttribute(name)
  }
}

let firstLabel // of the button that the first click of a series has hit

// A press can put another button under the pointer, such as Start again in place of Kill, or a new plan above the button of a dialog.
document.addEventListener('click', click => {
  const button = /** @type {Element} */ (click.target).closest('button')
  if (click.detail <= 1) firstLabel = button?.textContent
  else if (button && (button.textContent !== firstLabel || button.matches('dialog .submit'))) {
    click.preventDefault()
    click.stopPropagation()
  }
}, { capture: true })

/**
 * release lets the buttons of these actions be pressed again, although the actions have not ended.
 * @type {(...actions: string[]) => void}
 */
export function release(...actions) {
  for (const key of underWay.keys()) if (typeof key === 'string' && actions.includes(key.split(' ')[0])) underWay.delete(key)
}

/**
 * marked returns the attributes of an element, with the marks of a button whose request is under way.
 * @type {(attributes: Record<string, unknown>) => Record<string, unknown>}
 */
export const marked = attributes =>
  attributes['data-do'] && underWay.has(keyOf(attributes['data-do'], attributes['data-arg'])) ? { ...attributes, ...marks } : attributes
