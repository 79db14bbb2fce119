// copy copies text to the clipboard and reports whether that worked. A page that is served over HTTP to another machine has no
// navigator.clipboard.
export async function copy(text) {
  if (navigator.clipboard) return navigator.clipboard.writeText(text).then(() => true, () => false)
  document.addEventListener('copy', event => {
    event.clipboardData.setData('text/plain', text)
    event.preventDefault()
  }, { once: true })
  return document.execCommand('copy')
}
