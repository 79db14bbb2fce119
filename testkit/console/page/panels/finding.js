// The problem found in a run of a program, which a saved page from oncelog try show presents.
import { h } from '../dom.js'

export function finding({ store: { finding } }) {
  if (!finding) return null
  return [
    h('h2', {}, finding.title),
    h('p', {}, finding.what),
    finding.causes?.length > 0 && h('dl', {}, finding.causes.map(cause => [h('dt', {}, 'Why'), h('dd', {}, cause.what), h('dt', {}, 'What to change'), h('dd', {}, h('b', {}, cause.advice))])),
  ]
}

// followed draws the steps of one lost record and of one duplicated record.
export function followed({ store: { finding, at } }) {
  if (!finding) return null
  return [
    finding.followed.map(one => [
      h('h2', {}, `Why ${one.came}`),
      h('ol', {}, one.steps.map(step => h('li', { class: step.wrong ? 'wrong' : null },
        h('button', { type: 'button', 'data-do': 'seek', 'data-arg': step.event, 'aria-pressed': String(at === step.event) }, h('time', {}, step.time), h('span', {}, step.text))))),
    ]),
    h('p', { class: 'what' }, 'Click a step to see the logs at that time, or “Now” to see them in the end. The client oncelog-try wrote the input.', finding.starts > 1 && ' A client with #2 in its name is from the second start of the program.'),
  ]
}
