// In a saved page, this file replaces network.js. It replays the server's responses from the time when the page was saved.
import { h } from '../dom.js'
import { session } from './session.js'

export async function request(path, { method = 'GET' } = {}) {
  const { pathname, searchParams } = new URL(path, 'http://saved/')
  const answer = answers.find(([of, pattern]) => of === method && pattern.test(pathname))
  if (!answer) throw new Error('This is a saved session: nothing can be changed in it.')
  return answer[2](searchParams)
}

// answerTo returns the saved explanation of a request, keyed by all its events or by the first one (oncelog try show).
const answerTo = about => session.why[about] ?? session.why[about.split(',')[0]] ?? {}

const json = value => new Response(JSON.stringify(value))

// All steps of a demo are sent to the page immediately, which shows them at the user's pace.
const answers = [
  ['GET', /^\/api\/demos$/, () => json(session.demo ? [session.demo.about] : [])],
  ['POST', /^\/api\/demos\/[^/]+$/, () => new Response(session.demo.steps.map(step => `data: ${JSON.stringify(step)}\n\n`).join(''))],
  ['POST', /^\/api\/demos\/[^/]+\/(next|stop)$/, () => new Response()],
  ['GET', /^\/api\/why$/, asked => json(asked.getAll('about').map(answerTo))],
]

export const listen = () => { throw new Error('This is a saved session: its brokers do not run.') }

export const place = () => h('span', { class: 'saved' }, h('b', {}, `Saved ${session.saved}. `), 'Nothing here is live.', session.cut && ' Older events were left out.')
