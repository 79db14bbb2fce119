// A registry for the tests of the packages: it has those of $DIST, as if they were published, and sends npm to $upstream for all others.
// It prints its address.
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { createServer } from 'node:http'

const { DIST, upstream } = process.env
const answers = new Map()
const server = createServer((request, response) => {
  const answer = answers.get(decodeURIComponent(request.url))
  if (answer === undefined) response.writeHead(302, { location: new URL(request.url.slice(1), upstream).href })
  response.end(answer)
})
server.listen(0, '127.0.0.1', () => {
  const address = `http://127.0.0.1:${server.address().port}`
  for (const file of readdirSync(DIST)) {
    const content = JSON.parse(execFileSync('tar', ['-xzOf', `${DIST}/${file}`, 'package/package.json'], { encoding: 'utf8' }))
    const { name, version } = content
    const archive = readFileSync(`${DIST}/${file}`)
    const dist = { tarball: `${address}/${file}`, integrity: `sha512-${createHash('sha512').update(archive).digest('base64')}` }
    answers.set(`/${file}`, archive)
    answers.set(`/${name}`, JSON.stringify({ name, 'dist-tags': { latest: version }, versions: { [version]: { ...content, dist } } }))
  }
  console.log(address)
})
