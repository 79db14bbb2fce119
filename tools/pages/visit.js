// Reads and operates a console page for TestGeneratedVisits. It finds controls by their words, and uses none of the page's modules.
window.visit ??= (() => {
  /** @type {(selector: string, within?: ParentNode) => HTMLElement[]} */
  const all = (selector, within = document) => [...within.querySelectorAll(selector)]
  /** @type {(element: Element | null) => string} */
  const words = element => element?.textContent.replace(/\s+/g, ' ').trim() ?? ''
  /** @type {(element: Element) => boolean} */
  const isEnabled = element => !element.closest('[aria-disabled], :disabled')
  /** @type {(list: string[]) => string} */
  const sorted = list => list.toSorted().join('; ')
  /** @type {(row: Element) => string[]} */
  const cells = row => all('td', row).map(words)
  const newestBoxes = 3 // as in visit_report_test.go

  /**
   * isInSight reports whether the first line of an element is in the window, and nothing covers it.
   * @param {HTMLElement} element
   */
  function isInSight(element) {
    const { left, top } = element.getBoundingClientRect(), inset = 12
    return [2, inset].every(down => element.contains(document.elementFromPoint(left + inset, top + down)))
  }

  /** unseen returns the errors that are not in sight. An open dialog covers all but its own. */
  function unseen() {
    const errors = all('[role=alert], .answers .bad', all('dialog[open]')[0])
    return errors.filter(e => words(e) && e.checkVisibility() && !isInSight(e)).map(words)
  }

  let changing = 0 // the number of requests that change something and have no response yet
  const realFetch = window.fetch
  window.fetch = async (path, options) => {
    const changes = Number((options?.method ?? 'GET') !== 'GET')
    changing += changes
    try {
      return await realFetch(path, options)
    } finally {
      changing -= changes
    }
  }

  /** plan returns the offsets that the open dialog shows as its preview. */
  const plan = () => sorted(all('dialog[open] tbody tr').map(cells).map(([topic, partition, , to]) => `${topic}-${partition} ${to}`))
  let submitted = null // the plan at the last press
  addEventListener('submit', () => { submitted = plan() }, { capture: true })

  /** @param {HTMLElement} card */
  function broker(card) {
    const ends = all('button', card).filter(isEnabled).map(words).filter(name => ['Start again', 'Resume', 'Reconnect'].includes(name))
    return [card.dataset.node, card.dataset.state, ...ends].join(' ')
  }

  /** @param {HTMLElement} lane */
  function offsets(lane) {
    const label = all('[aria-label]', lane).map(e => e.ariaLabel).join()
    const [, ...numbers] = /last stable offset (\d+), high watermark (\d+), log end offset (\d+)/.exec(label) ?? []
    return [lane.dataset.partition, ...words(lane).endsWith('empty') ? [0, 0, 0] : numbers].join(' ')
  }

  /** @type {(box: HTMLElement) => string} */
  const titleOf = box => box.ariaLabel ?? words(box.querySelector('title'))
  /** @type {(box: HTMLElement) => string} */
  const valueOf = box => titleOf(box).split(',')[0]
  /** @param {HTMLElement} lane */
  const newest = lane => all('[role=button][data-offset]', lane).slice(-newestBoxes).map(box =>
    `${lane.dataset.partition}@${box.dataset.offset} ${box.dataset.control ?? `${valueOf(box)} ${box.dataset.outcome}`}`)

  const chosen = () => all('#logs:not([hidden]) #lanes [aria-pressed=true]')[0]?.dataset.arg ?? ''

  function logs() {
    const lanes = all('#lanes [data-partition]'), count = name => all(`[data-count=${name}]`)[0]?.dataset.value ?? 0
    const gets = level => all(`.readers [data-level=${level}]`)[0]?.dataset.records ?? 0
    return {
      brokers: sorted(all('#cluster [data-node]').map(broker)),
      rules: sorted(all('[data-rule]').map(rule => `${rule.dataset.rule} hits=${rule.dataset.hits}`)),
      records: sorted(lanes.flatMap(newest)),
      counts: `${count('stored')} stored, ${count('readable')} readable`,
      readers: `read_uncommitted gets ${gets('read_uncommitted')}, read_committed ${gets('read_committed')}`,
      offsets: sorted(lanes.map(offsets)),
      commits: sorted(all('#groups tbody tr').map(row => cells(row).slice(0, 2).join(' '))),
      transactions: sorted([
        ...all('[data-txid]').map(t => `${t.dataset.txid} ${t.dataset.state}`),
        ...all('#sending button').map(words).filter(name => name === 'Commit'),
      ]),
      status: words(all('#status')[0]),
      headline: all('#counts > *').map(words).join(' | '),
      events: all('#story > * > li').map(words).join('; '),
      lists: all('#lists li').map(words).join('; '),
      marks: sorted(lanes.flatMap(lane => all('[role=button], [role=img]', lane)).map(titleOf)),
      details: chosen() && words(all('#why')[0]), // a new tab cannot choose a batch that is no longer drawn
    }
  }

  const lists = () => all('#nav li').map(words).join('; ')

  const rows = () => all('#rows tbody tr').map(tr =>
    [tr.dataset.key, words(all('.value .text', tr)[0]), ...all('.badge:not(.same)', tr).map(words)].join(' '))

  const records = () => ({ records: sorted(rows()), lists: lists() })

  function group() {
    const offsets = all('[aria-label=Offsets] tbody tr').map(cells)
    const column = i => sorted(offsets.map(row => `${row[0]}-${row[1]} ${row[i]}`))
    return { commits: column(2), lags: column(4), lists: lists() }
  }

  return {
    /** look returns what the page shows, as a visitScreen. */
    look() {
      const address = new URLSearchParams(location.hash.slice(1))
      const view = address.get('view') === 'logs' ? 'logs' : address.has('group') ? 'group' : 'records'
      return {
        view, hash: location.hash, shown: { logs, records, group }[view](),
        loading: document.body.hasAttribute('aria-busy'), changing, plan: plan(), submitted,
        dialog: words(all('dialog[open]')[0]), trouble: words(all('#trouble')[0]),
        answer: words(all('.answers li')[0]), refused: all('.answers li')[0]?.classList.contains('bad') ?? false,
        partial: all('#story .partial').length > 0, chosen: chosen(), retried: all('#lanes [data-resent]').map(valueOf),
        doubled: Number(all('#counts [data-doubled]')[0]?.dataset.doubled ?? 0), rows: rows(), unseen: unseen(),
      }
    },

    /**
     * press scrolls to the last visible and enabled control whose words begin with a name, clicks it, and reports whether there is one.
     * @type {(scope: string, name: string, clicks: number) => boolean}
     */
    press(scope, name, clicks) {
      const matches = control => name === '' || `${words(control)} `.startsWith(`${name} `)
      const control = all(scope).findLast(e => e.checkVisibility() && isEnabled(e) && matches(e))
      if (clicks > 0) control?.scrollIntoView({ block: 'nearest' })
      for (let i = 0; control && i < clicks; i++) control.dispatchEvent(new MouseEvent('click', { bubbles: true, cancelable: true }))
      return Boolean(control)
    },

    /**
     * fill gives a value and the focus to the field with a label, and reports whether the page allows that.
     * @type {(label: string, value: string | boolean) => boolean}
     */
    fill(label, value) {
      const field = all('label').findLast(e => e.checkVisibility() && words(e.firstChild) === label)?.control ??
        all('select').find(e => e.checkVisibility() && e.ariaLabel === label)
      if (!field) return false
      const property = field.type === 'checkbox' ? 'checked' : 'value'
      field.focus()
      field.select?.()
      if (field[property] === value) return true
      if (!isEnabled(field) || field.options && ![...field.options].some(o => o.value === value && !o.disabled)) return false
      field[property] = value
      for (const type of ['input', 'change']) field.dispatchEvent(new Event(type, { bubbles: true }))
      return true
    },

    /**
     * changed resolves when the page changes, or after a timeout in milliseconds.
     * @type {(timeout: number) => Promise<boolean>}
     */
    changed: timeout => new Promise(resolve => {
      const end = () => {
        observer.disconnect()
        resolve(true)
      }
      const observer = new MutationObserver(end)
      observer.observe(document.body, { subtree: true, childList: true, attributes: true, characterData: true })
      setTimeout(end, timeout)
    }),
  }
})()
