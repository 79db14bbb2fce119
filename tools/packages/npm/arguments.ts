// Refuses arguments that a method would ignore or misread. Most test runners do not check types.
import { inspect, types } from 'node:util'

/** Reports whether a method can use an argument. */
type Check = (argument: unknown) => boolean

/** The correct call of a method, and the check for each of its parameters. */
interface Signature {
  usage: string
  parameters: Check[]
  /** The check for each further argument. By default, there must be none. */
  rest?: (argument: unknown, isLast: boolean) => boolean
}

const isAbsent: Check = argument => argument === undefined
const isAny: Check = () => true
/** `forEach` and the hooks of test runners pass further arguments to a callback, but never a text. */
const isNoText: Check = argument => typeof argument !== 'string'
const isText: Check = argument => typeof argument === 'string'
const isWord: Check = argument => isText(argument) || Number.isFinite(argument)
/** The body of a generator would never run. */
const isStep: Check = argument => typeof argument === 'function' && !types.isGeneratorFunction(argument)

/** Reports whether an argument is an object literal, also one from another realm, as in Jest. */
function isPlain(argument: unknown): argument is Record<string, unknown> {
  if (typeof argument !== 'object' || argument === null) return false
  const prototype: unknown = Object.getPrototypeOf(argument)
  return prototype === null || Object.getPrototypeOf(prototype) === null
}

/** Reports whether the text of an argument can be one name. The broker refuses a name that is missing. */
function isName(argument: unknown): boolean {
  if (Array.isArray(argument)) return argument.length === 1 && isName(argument[0])
  return argument !== null && !types.isRegExp(argument) && !types.isPromise(argument) && !hasNoText(argument)
}

function hasNoText(argument: unknown): boolean {
  return types.isSet(argument) || isPlain(argument) && !Object.hasOwn(argument, 'toString')
}

/** Returns the check for an optional object with these fields. */
function options(fields: Record<string, Check>): Check {
  return argument => {
    if (typeof argument !== 'object' || argument === null) return isAbsent(argument)
    if (!isPlain(argument)) return Object.keys(fields).some(name => name in argument)
    return Object.entries(argument).every(([name, value]) => (Object.hasOwn(fields, name) ? fields[name] : isAbsent)(value))
  }
}

/** Reports whether an argument is what Node's test runner or Vitest passes to a hook, as in `afterEach(kafka.reset)`. */
function isOfRunner(argument: unknown): boolean {
  if (typeof argument === 'function') return true
  return typeof argument === 'object' && argument !== null && ('signal' in argument || 'tasks' in argument)
}

/** Returns the signature of a method that can also be a hook. */
function hook(usage: string, fields: Record<string, Check> = {}): Signature {
  return { usage, parameters: [argument => isOfRunner(argument) || options(fields)(argument)], rest: isNoText }
}

const isRunOptions = options({
  env: env => isAbsent(env) || isPlain(env) && Object.values(env).every(isWord),
  cwd: cwd => isAbsent(cwd) || isText(cwd) || cwd instanceof URL
})

const signatures = {
  run: {
    usage: "run('node', 'service.js', { env, cwd }), with texts or numbers as arguments and variables",
    parameters: [isText],
    rest: (argument, isLast) => isWord(argument) || isLast && isPlain(argument) && isRunOptions(argument)
  },
  eachFault: {
    usage: 'eachFault(send, check, { skip }), with two functions that are no generators',
    parameters: [isStep, isStep, options({ skip: skip => [skip ?? []].flat().every(isText) })]
  },
  problems: { usage: 'problems({ since })', parameters: [options({ since: isAny })] },
  waitUntilIdle: hook('waitUntilIdle({ timeout }), which takes no names', { timeout: isAny }),
  waitFor: {
    usage: 'waitFor(group, { topic, members, timeout }), with one topic',
    parameters: [isName, options({ topic: isName, members: isAny, timeout: isAny })]
  },
  waitForTransaction: { usage: 'waitForTransaction(id, { timeout })', parameters: [isName, options({ timeout: isAny })] },
  waitForHit: { usage: 'waitForHit(rule, { timeout })', parameters: [isName, options({ timeout: isAny })] },
  records: { usage: 'records(topic, count, { timeout })', parameters: [isName, count => !isPlain(count), options({ timeout: isAny })] },
  fault: { usage: 'fault(rule), with all its fields in one text', parameters: [isAny], rest: other => isNoText(other) && !isPlain(other) },
  endFaults: hook('endFaults(), which ends all faults'),
  clock: { usage: "clock('8d')", parameters: [isAny] },
  clear: hook('clear(), which empties all topics'),
  reset: hook('reset() or reset({ fixture })', { fixture: isAny })
} satisfies Record<string, Signature>

type Methods = Record<keyof typeof signatures, (...given: never) => Promise<unknown>>

/** Returns a copy of a broker whose methods reject with a TypeError if they cannot use an argument. */
export function checked<Broker extends Methods>(broker: Broker): Broker {
  const copy = { ...broker }
  for (const [name, { usage, parameters, rest = isAbsent }] of Object.entries<Signature>(signatures)) {
    // A proxy keeps the length of the function, by which Jest and Mocha decide whether a hook takes a callback.
    Reflect.set(copy, name, new Proxy(broker[name as keyof Methods], {
      apply(method, self, given: unknown[]): unknown {
        const all = Array.from({ length: Math.max(given.length, parameters.length) }, (_, i) => given[i])
        const wrong = all.findIndex((argument, i) => !(parameters.at(i) ?? rest)(argument, i === all.length - 1))
        if (wrong < 0) return Reflect.apply(method, self, given)
        return Promise.reject(new TypeError(`${name} cannot use the argument ${inspect(given[wrong])}: write ${usage}`))
      }
    }))
  }
  return copy
}
