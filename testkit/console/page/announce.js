// A summary for screen readers, at most once a second.
import { withoutMemberIds } from './lines.js'

const pause = 1000
let told = -1, timer = 0, run

// announce tells screen readers about the events since its last announcement.
export function announce(view) {
  const story = view.story()
  const newest = story.at(-1)
  if (told < 0 || run !== view.store.live.run) told = newest?.n ?? 0 // skip events from before the page was opened
  run = view.store.live.run
  if (timer || !newest || newest.n <= told) return
  timer = setTimeout(() => {
    const news = story.filter(e => e.n > told)
    told = news.at(-1)?.n ?? told
    timer = 0
    const more = news.length > 1 ? `, and ${news.length - 1} more` : ''
    const plain = withoutMemberIds(view.events, view.state.groups)
    document.getElementById('summary').textContent = news.length ? plain(news.at(-1).text) + more : ''
  }, pause)
}
