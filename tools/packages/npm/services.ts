// The services that this process has started for one broker.
import { fileURLToPath } from 'node:url'
import { cleanUpTimeout, requireConsole } from './api'
import { launch, type Child } from './child'
import { settle, type Scope } from './outcomes'
import { currentScope } from './runners'

/** The surroundings of a service. */
export interface RunOptions {
  /** More variables, which override the inherited ones. */
  env?: Record<string, string | number>
  /** The directory in which it runs; by default that of this process. */
  cwd?: string | URL
}

/** The services of the broker whose console is at an address. */
export class Services {
  /** The wrappers that have not been stopped, each with the test or suite that ends it. */
  private readonly running = new Map<Child, Scope>()

  constructor(private readonly console: string) {}

  /** Starts a service until the current test or suite ends. */
  async run(given: (string | number | RunOptions)[]): Promise<void> {
    requireConsole(this.console)
    const { env = {}, cwd = '' } = given.find(one => typeof one === 'object') ?? {}
    const command = given.filter(one => typeof one !== 'object').map(String)
    // The process list must show neither the values nor the console's token, which the command finds by itself.
    const variables = Object.fromEntries(Object.entries(env).map(([name, value]) => [name, String(value)]))
    const flags = ['--console', new URL(this.console).origin, '--dir', typeof cwd === 'string' ? cwd : fileURLToPath(cwd)]
    flags.push(...Object.keys(env).map(name => `--env=${name}`))
    const scope = currentScope()
    const wrapper = launch('run', [...flags, '--', ...command], text => process.stderr.write(text), variables)
    this.running.set(wrapper, scope)
    scope.cleanups.push(() => this.end(other => other === scope))
    const line = await wrapper.firstLine ?? '{"error": "oncelog run has ended without a result: see its standard error"}'
    const { error } = JSON.parse(line) as { error?: string }
    if (error !== undefined) throw new Error(error)
  }

  /** Ends the services of some scopes, by default all, and waits until the broker has removed their members. */
  async end(isOver: (scope: Scope) => boolean | undefined = () => true): Promise<void> {
    await settle([...this.running].filter(([, scope]) => isOver(scope)).map(async ([wrapper]) => {
      await wrapper.stop(cleanUpTimeout(this.console) > 0)
      this.running.delete(wrapper)
    }))
  }
}
