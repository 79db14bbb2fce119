/** A Kafka-compatible broker for your tests, without Docker. */
import { createReadStream } from 'node:fs'
import { buffer } from 'node:stream/consumers'
import { ask, cleanUpTimeout, recordsOf, type Header, type StoredRecord } from './api'
import { checked } from './arguments'
import { launch } from './child'
import { Faults } from './faults'
import { Problems } from './problems'
import { Reads } from './reads'
import { eachFault, type Step } from './rounds'
import { lineOf, type NewRecord } from './send'
import { Services, type RunOptions } from './services'

export type { Header, NewRecord, RunOptions, Step, StoredRecord }

/** How long to wait. */
export interface Patience {
  /** In milliseconds; 30,000 by default. The test's own timeout must be longer, or the runner hides why the wait failed. */
  timeout?: number
}

/**
 * A running broker.
 *
 * Wait methods resolve once their condition holds. After their timeout, they reject with an error that describes the unmet condition.
 */
export interface Broker {
  /** The bootstrap servers: host:port, or for a cluster a comma-separated list. KafkaJS needs `bootstrap.split(',')`. */
  readonly bootstrap: string
  /** The URL of the web console, which shows the records, groups and transactions. It is empty with `--headless`. */
  readonly console: string
  /** The URL of the schema registry, which the flags `--schema-registry` and `--schema` start. Without one, reading it throws an error. */
  readonly schemaRegistry: string
  /** The broker's process id. */
  readonly pid: number
  /** Returns the broker's log so far. The package prints it if the broker crashes. */
  log(): string
  /**
   * Returns the problems that the broker has found, as a short text, or why they are not available. `since` is in milliseconds since 1970.
   * Node's test runner, Vitest, Jest and Mocha show this text automatically when a test fails.
   */
  problems(during?: { since?: number }): Promise<string>
  /**
   * Starts the service under test, as in `run('node', 'service.js')`. The service gets the broker's address in KAFKA_BOOTSTRAP_SERVERS,
   * and in place of `{brokers}` in its arguments and in `env`. Its output goes to standard error. It ends, with its children, when the
   * test ends; from a hook that precedes all tests of a suite, when that suite ends; and at the latest with the broker.
   * Each wait allows 300 s for a start, and fails at once if the service has ended. A rule with `then=crash` kills and restarts it.
   */
  run(program: string, ...rest: (string | number)[] | [...(string | number)[], RunOptions]): Promise<void>
  /**
   * Takes the service through each fault that its requests allow, and rejects with a report at the first that it does not survive.
   * Each round calls `send` with its number, which begins at 0, waits until idle, and calls `check`. `send` must use the broker's `send`.
   * `check` throws unless the results of all rounds so far are right, and is then repeated for up to 40 s. Crashes need `run`.
   * `skip` has the names of faults to leave out, and the variable ONCELOG_FAULT selects one. Give the test a timeout of several minutes.
   */
  eachFault(send: Step, check: Step, options?: { skip?: string | readonly string[] }): Promise<void>
  /**
   * Writes records, or values without a key, and waits until all are acknowledged.
   * Fault rules for requests do not apply to these writes.
   * A missing topic is created.
   */
  send(topic: string, ...records: (string | Uint8Array | NewRecord)[]): Promise<void>
  /**
   * Waits until the service has done all its work, by default for at most 60 s. That is when a group has committed each record of
   * `send`, no group has records left, no transaction or faulted request is open, and nothing has happened for 1.5 s. The wait fails
   * early if a group has skipped a record. The flags `--set oncelog.idle.quiet.ms=6000` and `--set oncelog.idle.ignore=NAME` set the
   * quiet period, and the groups and topics that are not part of the work.
   */
  waitUntilIdle(patience?: Patience): Promise<void>
  /**
   * Waits until a consumer group has read all records that are in `topic` now, or has that many `members`.
   * The wait for members also waits until they fetch their partitions, so that they receive the next record. If a member has not
   * fetched after 5 to 12 s, the promise resolves, and a process warning names the member.
   */
  waitFor(group: string, until: { topic?: string, members?: number } & Patience): Promise<void>
  /** Waits until the id's newest transaction has ended and no longer blocks consumers. Returns whether it was committed. */
  waitForTransaction(transactionalId: string, patience?: Patience): Promise<boolean>
  /** Waits until a rule has hit, so that the test can act at that step of its service. `rule` is the text that was passed to `fault`. */
  waitForHit(rule: string, patience?: Patience): Promise<void>
  /**
   * Returns the records of a topic that a `read_committed` consumer gets. With a count, it first waits until there are that many, and
   * returns all that are there. Without one, it fails if the topic does not exist. An open transaction delays the call by up to 2 s,
   * or until the timeout if committed records lie behind it. While the test has a fault, the call also waits for the connected
   * groups and for the quiet period of `waitUntilIdle`.
   */
  records(topic: string, count?: number, patience?: Patience): Promise<StoredRecord[]>
  /**
   * Injects a fault, such as `lose-response api=Produce topic=receipts`, until the test's body ends. The test fails if the fault has
   * not happened by then. Call it in a test or in `beforeEach`; it fails if it cannot find the end of the test.
   * Without Node's test runner, Vitest, Jest or Mocha, the fault lasts until `endFaults` or `stop`.
   * The rules are described in https://github.com/oncelog/oncelog/blob/main/docs/reference/faults.md.
   */
  fault(rule: string): Promise<void>
  /** Ends all faults now, and fails if one has not happened. */
  endFaults(): Promise<void>
  /**
   * Advances the broker's clock by a duration such as `1h` or `8d`, so that records, offsets and transactions expire.
   * A reset sets the clock back.
   */
  clock(by: string): Promise<void>
  /**
   * Deletes the records of all topics, for the next test of an application that keeps running. Topics, schemas, groups, producers,
   * faults and the clock stay, and offsets go on. A process warning names each group that is behind, and each open transaction.
   */
  clear(): Promise<void>
  /**
   * Deletes all topics, groups, transactions and faults. Then it loads the fixture, if one is given: a file with topics, records and
   * group offsets, as `oncelog save` writes it. The topics of `--topic` and the schemas of `--schema` return.
   */
  reset(from?: { fixture?: string | URL }): Promise<void>
  /** Stops the broker, and fails if one of its faults has not happened. The broker also stops when this process exits. */
  stop(): Promise<void>
  /** Calls `stop` at the end of a block with `await using kafka = await oncelog.start()`. */
  [Symbol.asyncDispose](): Promise<void>
}

/** What the broker prints when it is ready. */
interface Banner {
  bootstrap: string
  console?: string
  pid: number
  schema_registry?: string
  warnings?: string[]
}

// The proxy that injects faults needs the page, and it would change what these flags set up.
const withoutFaults = /^--(headless|tls|user|config)(=|$)|^-c|listeners *=/

/**
 * Starts an empty broker on free ports, and waits until it is ready.
 *
 * The flags are those of `oncelog dev`, such as `'--topic', 'orders:3'`.
 */
export async function start(...flags: string[]): Promise<Broker> {
  const proxy = flags.some(flag => withoutFaults.test(flag)) ? [] : ['--faults']
  let log = ''
  const broker = launch('dev', ['--isolated', '--verbose', '--port', '0', ...proxy, ...flags], text => { log += text })
  const banner = await broker.firstLine
  if (banner === undefined) throw new Error(`oncelog did not start:\n${log}`)
  void broker.ended.then(code => { if (code) process.stderr.write(log) })

  const { bootstrap, console = '', pid, schema_registry: registry, warnings = [] } = JSON.parse(banner) as Banner
  for (const warning of warnings) process.emitWarning(warning, 'OncelogWarning')
  const faults = new Faults(console)
  const reads = new Reads(console)
  const problems = new Problems(console)
  const services = new Services(console)
  problems.watch()
  const own = {
    bootstrap, console, pid,
    log: () => log,
    problems: ({ since }: { since?: number } = {}) => problems.list(since),
    fault: (rule: string) => faults.add(rule),
    endFaults: () => faults.endEarly(),
    run: (...given: Parameters<Broker['run']>) => services.run(given),
    eachFault: (send: Step, check: Step, { skip }: { skip?: string | readonly string[] } = {}) =>
      eachFault(console, { send, check }, [skip ?? []].flat()),
    async stop() {
      try {
        await problems.end()
        await faults.end()
      } finally {
        await reads.end()
        await services.end()
        await broker.stop(cleanUpTimeout(console) > 0)
      }
    },
    [Symbol.asyncDispose]: (): Promise<void> => own.stop()
  }
  // It is not enumerable, so that a broker without a registry can be copied and printed.
  const kafka = Object.defineProperty(checked({ ...own, ...requestsTo(console, reads, problems, services) }), 'schemaRegistry', {
    get(): string {
      if (registry === undefined) throw new Error("this broker has no schema registry: use oncelog.start('--schema-registry')")
      return registry
    }
  }) as Broker
  return new Proxy(kafka, {
    get(target, name): unknown {
      problems.watch() // a test uses the broker if it calls a method or reads an address
      return Reflect.get(target, name)
    }
  })
}

type Requests = Pick<Broker, 'send' | 'waitUntilIdle' | 'waitFor' | 'waitForTransaction' | 'waitForHit' | 'records' | 'clock' | 'clear' | 'reset'>

/** Returns the methods of a broker that each send one request to its page. */
function requestsTo(console: string, reads: Reads, problems: Problems, services: Services): Requests {
  // After a reset or a clear in a teardown, the test's service could still write records, which the next test would find.
  const endServices = () => services.end(scope => scope.bodyEnded)
  return {
    async send(topic, ...records) {
      await ask(console, 'POST', '/api/send', {}, records.map(record => lineOf(topic, record)).join('\n'))
    },
    async waitUntilIdle({ timeout = 60_000 } = {}) {
      if (console !== '') reads.add('')
      await ask(console, 'GET', '/api/wait/idle', within(timeout))
    },
    async waitFor(group, { topic, members, timeout }) {
      if (console !== '' && topic !== undefined) reads.add(topic)
      await ask(console, 'GET', '/api/wait/group', { group, topic, members, ...within(timeout) })
    },
    async waitForTransaction(id, { timeout } = {}) {
      const answer = await ask(console, 'GET', '/api/wait/transaction', { id, ...within(timeout) })
      return (JSON.parse(answer) as { committed: boolean }).committed
    },
    async waitForHit(rule, { timeout } = {}) {
      await ask(console, 'GET', '/api/wait/hit', { rule, ...within(timeout) })
    },
    async records(topic, count = 0, { timeout } = {}) {
      if (console !== '') reads.add(topic)
      return recordsOf(await ask(console, 'GET', '/api/wait/records', { topic, count, ...within(timeout) }))
    },
    async clock(by) {
      await ask(console, 'POST', '/api/clock', {}, JSON.stringify({ by }))
    },
    async clear() {
      await problems.explainFailed()
      await reads.end() // while the records that the test has missed are still there
      await endServices()
      await ask(console, 'POST', '/api/clear', {})
    },
    async reset({ fixture } = {}) {
      await problems.explainFailed()
      await endServices()
      if (fixture === undefined) await ask(console, 'POST', '/api/reset', {})
      // With keep_times, the broker refuses an empty file.
      else await ask(console, 'POST', '/api/reset', { keep_times: 'false' }, await readFixture(fixture))
    }
  }
}

/** Reads a file or a pipe, but no more of it than the broker accepts. */
async function readFixture(name: string | URL): Promise<Buffer> {
  const maxMB = 64
  const content = await buffer(createReadStream(name, { end: maxMB << 20 })) // the end is inclusive
  if (content.length > maxMB << 20) {
    const advice = 'write further records with oncelog produce --input json'
    throw new Error(`${String(name)}: a fixture can have at most ${String(maxMB)} MB: ${advice}`)
  }
  return content
}

function within(timeout = 30_000): { timeout: string } {
  return { timeout: `${String(timeout)}ms` }
}
