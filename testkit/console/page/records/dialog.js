// A modal dialog with a form. Its fields are created once, so nothing redraws what the user is typing.
import { h, make, show } from '../dom.js'

// openDialog shows a title, fields and a button that calls submit. If submit throws, the dialog stays open and shows why.
// If it returns a message, the dialog shows that in place of the fields; otherwise it closes.
export function openDialog({ title, fields, action, danger = false, submit }) {
  const dialog = make(h('dialog', { class: 'change', 'aria-label': title }, h('form', { method: 'dialog' },
    h('h2', {}, title),
    h('div', { class: 'fields' }),
    h('p', { class: 'bad', role: 'alert' }),
    h('div', { class: 'buttons' },
      h('button', { type: 'button', class: 'close', autofocus: danger }, action ? 'Cancel' : 'Close'),
      action && h('button', { class: danger ? 'submit danger' : 'submit main' }, action)))))
  const [body, problem, close, button] = ['.fields', '[role=alert]', '.close', '.submit'].map(part => dialog.querySelector(part))
  body.append(...fields.filter(Boolean))

  function finish(message) {
    if (!message) return dialog.close()
    show(body, h('p', { role: 'status' }, message))
    button.remove()
    close.textContent = 'Close'
    close.focus()
  }

  dialog.addEventListener('submit', async event => {
    event.preventDefault()
    if (button.hasAttribute('aria-disabled')) return // a second click would send a duplicate
    button.setAttribute('aria-disabled', 'true')
    show(problem)
    try {
      finish(await submit())
    } catch (error) {
      show(problem, reasonOf(error))
    } finally {
      button.removeAttribute('aria-disabled')
    }
  })
  dialog.addEventListener('click', event => {
    if (event.target === close || event.target.closest('a[href]')) dialog.close()
  })
  dialog.addEventListener('close', () => dialog.remove())
  document.body.append(dialog)
  dialog.showModal()
  return dialog
}

// reasonOf returns the message for an error. fetch throws a TypeError when no response arrives.
function reasonOf(error) {
  const silent = error instanceof TypeError && /fetch|network|load/i.test(error.message)
  return silent ? 'The server did not respond. The change may or may not have been made.' : error.message
}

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

export function button(text, click, attributes = {}) {
  const element = make(h('button', { type: 'button', ...attributes }, text))
  element.addEventListener('click', click)
  return element
}
