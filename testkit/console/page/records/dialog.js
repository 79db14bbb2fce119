// A modal dialog with a form. Its fields are created once, so nothing redraws what the user is typing.
import { h, make, show } from '../dom.js'
import { press } from '../press.js'

const working = 'Waiting for the response… The change may be made even if you close this dialog.'

// openDialog shows a title, fields and a button that calls submit. If submit throws, the dialog stays open and shows why.
// If it returns a message, the dialog shows that in place of the fields; otherwise it closes. Until then it shows the text waiting.
export function openDialog({ title, fields, action, danger = false, submit, waiting = working }) {
  const dialog = make(h('dialog', { class: 'change', 'aria-label': title }, h('form', { method: 'dialog' },
    h('h2', {}, title),
    h('div', { class: 'fields' }),
    h('p', { class: 'waiting note', 'aria-live': 'polite' }),
    h('p', { class: 'bad', role: 'alert' }),
    h('div', { class: 'buttons' },
      h('button', { type: 'button', class: 'close', autofocus: danger }, action ? 'Cancel' : 'Close'),
      action && h('button', { class: danger ? 'submit danger' : 'submit main' }, action)))))
  const [body, close, button] = ['.fields', '.close', '.submit'].map(part => dialog.querySelector(part))
  body.append(...fields.filter(Boolean))

  async function finish() {
    const message = await submit()
    if (message) conclude(dialog, message)
    else dialog.close()
  }

  dialog.addEventListener('submit', event => {
    event.preventDefault()
    press(button, () => attemptIn(dialog, finish, waiting))
  })
  dialog.addEventListener('click', event => {
    if (event.target === close || event.target.closest('a[href]')) dialog.close()
  })
  dialog.addEventListener('close', () => dialog.remove())
  document.body.append(dialog)
  dialog.showModal()
  return dialog
}

// conclude replaces the fields of a dialog and its action by a message.
export function conclude(dialog, message) {
  show(dialog.querySelector('.fields'), h('p', { role: 'status' }, message))
  dialog.querySelector('.submit')?.remove()
  dialog.querySelector('.close').focus()
}

// attemptIn runs an action of a dialog, and shows its error. Meanwhile the fields cannot be changed, and nothing offers to cancel it.
export async function attemptIn(dialog, action, waiting = working) {
  const [body, note, problem, close] = ['.fields', '.waiting', 'form > [role=alert]', '.close'].map(part => dialog.querySelector(part))
  const focused = document.activeElement
  show(problem)
  show(note, waiting)
  show(close, 'Close')
  body.inert = true
  try {
    await action()
  } catch (error) {
    if (dialog.open) show(problem, reasonOf(error))
    else openDialog({ title: dialog.ariaLabel, fields: [paragraph({ class: 'bad' }, reasonOf(error))] })
  }
  body.inert = false
  show(note)
  if (dialog.querySelector('.submit')) show(close, 'Cancel')
  if (body.contains(focused)) focused.focus()
}

const reasonOf = error => error.isUnanswered ? `${error.message}. The change may or may not have been made.` : error.message

// labeled returns a control with its label above it.
export function labeled(text, control, attributes = {}) {
  const label = make(h('label', attributes, h('span', {}, text)))
  label.append(control)
  return label
}

// checkbox returns a label that has its checkbox in the property control.
export const checkbox = (text, checked = false) =>
  make(h('label', { class: 'check' }, h('input', { type: 'checkbox', checked }), h('span', {}, text)))

// choice returns a select of [value, text] pairs.
export function choice(options, chosen, attributes = {}) {
  const select = make(h('select', attributes))
  setOptions(select, options, chosen)
  return select
}

export function setOptions(select, options, chosen) {
  select.replaceChildren(...options.map(([value, text]) => make(h('option', { value }, text))))
  if (options.some(([value]) => value === chosen)) select.value = chosen
}

// row puts fields side by side.
export function row(...fields) {
  const element = make(h('div', { class: 'row' }))
  element.append(...fields)
  return element
}

export const paragraph = (attributes, ...children) => make(h('p', attributes, children))

// button returns a button that calls click. If that returns a promise, the button is busy until it settles.
export function button(text, click, attributes = {}) {
  const element = make(h('button', { type: 'button', ...attributes }, text))
  element.addEventListener('click', () => press(element, click))
  return element
}
