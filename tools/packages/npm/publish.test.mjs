// Runs publish.sh with the real npm, against a registry that serves a version only after a scan.
import assert from 'node:assert/strict'
import { execFile, execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { json } from 'node:stream/consumers'
import test from 'node:test'
import { fileURLToPath } from 'node:url'

const programs = ['@oncelog/darwin-arm64', '@oncelog/linux-x64']
const [, late] = programs

/** Starts a registry. A test sets in `delays` how many requests for a package, or for `NAME file`, fail after its upload. */
async function startRegistry (t, needed = programs) {
  const registry = { stored: new Map(), delays: {}, conflicts: {}, events: [] }
  const upload = async (name, request) => {
    const document = await json(request)
    const error = registry.stored.has(name) ? 'Cannot publish over previously staged version "1.2.3".' : registry.conflicts[name]
    if (error) return [409, JSON.stringify({ error })]
    registry.stored.set(name, document)
    registry.events.push(`stored ${name}`)
    return [200, '{}']
  }
  const download = (name, file) => {
    const document = registry.stored.get(name)
    if (!document || registry.delays[file ? `${name} file` : name]-- > 0) return [404, '{}']
    if (!file) return [200, JSON.stringify(document)]
    registry.events.push(`served ${name}`)
    return [200, Buffer.from(Object.values(document._attachments)[0].data, 'base64')]
  }
  const server = createServer(async (request, response) => {
    const [name, file] = decodeURIComponent(request.url.slice(1)).split('/-/')
    const [status, body] = request.method === 'PUT' ? await upload(name, request) : download(name, file)
    response.writeHead(status).end(body)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => server.close())
  return Object.assign(registry, { publish: publisher(t, `//127.0.0.1:${server.address().port}/`, needed) })
}

/** Packs the packages, and returns a function that runs publish.sh with a time limit. npm gets none of the user's settings. */
function publisher (t, address, needed) {
  const cwd = mkdtempSync(`${tmpdir()}/oncelog-publish-`)
  t.after(() => rmSync(cwd, { recursive: true }))
  mkdirSync(`${cwd}/package`)
  for (const name of [...programs, 'oncelog']) {
    const optionalDependencies = name === 'oncelog' ? Object.fromEntries(needed.map(program => [program, '1.2.3'])) : undefined
    writeFileSync(`${cwd}/package/package.json`, JSON.stringify({ name, version: '1.2.3', optionalDependencies }, null, 2))
    execFileSync('tar', ['-czf', `${name.replace('@', '').replace('/', '-')}-1.2.3.tgz`, 'package'], { cwd })
  }
  writeFileSync(`${cwd}/npmrc`, `${address}:_authToken=none\ncache=${cwd}/cache\nupdate-notifier=false\n`)
  const env = { PATH: process.env.PATH, HOME: process.env.HOME, PAUSE: '0', npm_config_registry: `http:${address}` }
  Object.assign(env, { npm_config_userconfig: `${cwd}/npmrc`, npm_config_globalconfig: `${cwd}/none` })
  const script = fileURLToPath(new URL('publish.sh', import.meta.url))
  return WAIT => new Promise(resolve => {
    execFile(script, [cwd], { env: { ...env, WAIT } }, (error, stdout, stderr) => resolve({ failed: !!error, output: stdout + stderr }))
  })
}

test('holds back the main package until each program is served, also in a repeated run', async t => {
  const registry = await startRegistry(t)
  registry.delays[late] = Infinity
  const first = await registry.publish(0)
  assert.ok(first.failed, first.output)
  assert.match(first.output, /does not serve @oncelog\/linux-x64@1.2.3/)
  assert.deepEqual([...registry.stored.keys()], programs)

  registry.delays = { [late]: 3, [`${late} file`]: 1 }
  const second = await registry.publish(300)
  assert.ok(!second.failed, second.output)
  assert.match(second.output, /darwin-arm64@1.2.3 is already published.*linux-x64@1.2.3 was already sent/s)
  assert.deepEqual(registry.events.slice(-3), [`served ${late}`, 'stored oncelog', 'served oncelog'])
})

test('fails if the main package is never served', async t => {
  const registry = await startRegistry(t)
  registry.delays.oncelog = Infinity
  const { failed, output } = await registry.publish(0)
  assert.ok(failed, output)
  assert.match(output, /does not serve oncelog@1.2.3/)
})

test('sends nothing if the directory lacks a program', async t => {
  const registry = await startRegistry(t, [...programs, '@oncelog/win32-x64'])
  const { failed, output } = await registry.publish(0)
  assert.ok(failed, output)
  assert.match(output, /lacks the package @oncelog\/win32-x64@1.2.3/)
  assert.equal(registry.stored.size, 0)
})

test('stops at another conflict', async t => {
  const registry = await startRegistry(t)
  registry.conflicts[programs[0]] = 'Failed to save packument.'
  const { failed, output } = await registry.publish(0)
  assert.ok(failed, output)
  assert.match(output, /E409.*Failed to save packument/s)
  assert.equal(registry.stored.size, 0)
})
