// A service with a child, and the means to find their processes. It joins no group.
const assert = require('node:assert/strict')
const { execFileSync, spawn } = require('node:child_process')

/** Returns the ids of the live processes, each with that of its parent. */
function processes() {
  const rows = String(execFileSync('ps', ['-A', '-o', 'pid=,ppid=,stat='])).trim().split('\n').map(line => line.trim().split(/\s+/))
  return new Map(rows.filter(([, , state]) => !state.startsWith('Z')).map(([pid, parent]) => [Number(pid), Number(parent)]))
}

let count = 0

/** Runs the service, and returns the ids of its wrapper and of all processes below that. */
exports.run = async kafka => {
  const topic = `family-${count++}`
  await kafka.run('node', __filename, kafka.console, topic)
  const [{ value }] = await kafka.records(topic, 1)
  const all = processes()
  const family = new Set([Number(value)])
  for (const member of family) for (const [pid, parent] of all) if (parent === member) family.add(pid)
  assert.ok(family.size >= 3)
  return [...family]
}

/** Returns those of the processes that still run. */
exports.alive = pids => [...new Set(pids).intersection(processes())]

if (require.main === module) {
  const [console, topic] = process.argv.slice(2)
  spawn('sleep', ['600'])
  process.on('SIGTERM', () => setTimeout(process.exit, 200)) // so that a test which does not wait for its end finds it
  setTimeout(process.exit, 600_000)
  fetch(`${console}/api/records`, { method: 'POST', body: JSON.stringify({ topic, value: String(process.ppid) }) })
}
