// The buttons that select the panel below the logs.
import { h } from '../dom.js'

const names = { wire: 'Requests', readers: 'Readers', memory: 'Producers', transactions: 'Transactions', groups: 'Groups' }

// views shows the selected panel and returns the buttons. Without events (told is false), there is no panel of requests.
export function views(chosen, told) {
  const open = told || chosen !== 'wire' ? chosen : 'readers'
  for (const section of document.querySelectorAll('[data-view]')) section.classList.toggle('shown', section.dataset.view === open)
  return Object.entries(names).filter(([name]) => told || name !== 'wire').map(([name, text]) =>
    h('button', { type: 'button', 'data-do': 'view', 'data-arg': name, 'data-key': name, 'aria-pressed': String(name === open) }, text))
}
