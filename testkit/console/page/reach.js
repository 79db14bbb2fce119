// Determines which clients can reach this page's brokers, and so what the page can suggest.
import { h } from './dom.js'
import { plural } from './words.js'

// reach returns 'terminal' if commands can connect, 'tab' in the playground, whose brokers only this page reaches, and 'nobody' in a
// saved session.
export const reach = ({ live }) => live.saved ? 'nobody' : document.documentElement.dataset.broker ? 'tab' : 'terminal'

// bootstrap returns a broker that is up, or else the first one.
export const bootstrap = ({ nodes }) => nodes.find(n => n.state === 'up') ?? nodes[0]

// program returns the command name that runs oncelog.
export const program = ({ live }) => live.command ?? 'oncelog'

// command returns the command line that runs oncelog with args against these brokers.
export function command(store, args) {
  const broker = bootstrap(store.live)
  return `${program(store)} ${args}${broker ? ` -b ${broker.address}` : ''}`
}

// inTab returns a link that restarts the playground with the given number of brokers.
export const inTab = (brokers, hash = location.hash) => h('a', { href: `?brokers=${brokers}${hash}` }, `Start ${plural(brokers, 'broker')} in this tab`)
