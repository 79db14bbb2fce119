// The menu of demos: small programs with real clients that lose, duplicate and keep records on this cluster. The stage shows the
// running demo.
import { h } from '../dom.js'

export function demos(list, run, asked, asking) {
  if (list.length === 0) return null
  const busy = run && !run.ended
  return [
    h('label', { for: 'demo' }, 'Demo'),
    h('select', { id: 'demo' }, list.map(d => h('option', { value: d.name, title: d.question, selected: d.name === asked }, d.name))),
    h('label', { title: 'The demo asks what will happen, and waits for your answer' }, h('input', { type: 'checkbox', id: 'asking', checked: asking }), ' questions'),
    h('label', { title: 'Run without pauses between the steps' }, h('input', { type: 'checkbox', id: 'fast' }), ' fast'),
    h('button', { type: 'button', class: 'main', 'data-do': 'demo', 'aria-disabled': busy }, busy ? 'Running…' : 'Run it'),
  ]
}
