import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ReplicationEngine } from 'synod'
import type { FinalState } from '../../campaigns/replicate/index.ts'
import { freePorts } from '../../../bench/src/cluster.ts'
import { Subprocess } from '../../../scripts/subprocess.ts'
import { Network } from '../proxy.ts'
import type { ApplicationName } from './applications.ts'
import type { Order, Report, Setup } from './parent.ts'

export const names: readonly string[] = ['a', 'b', 'c']

const timeoutMs = 180_000

export interface ClusterOptions {
  readonly folder: string
  /** The bundle of member.ts or libsql-member.ts. */
  readonly program: string
  readonly seed: number
  readonly engine: ReplicationEngine
  readonly application: ApplicationName
}

/** The result of a run. */
export interface Verdict {
  /** The number of calls with each outcome, as text. */
  readonly counts: readonly string[]
  /** The violations. */
  readonly found: readonly string[]
}

interface Running {
  readonly subprocess: Subprocess
  readonly isUpgraded: boolean
  readonly reported: Set<Report['type']>
}

/**
 * The members of a `npm run chaos:replicate` run: three processes behind a network that can be cut, and
 * everything that they have reported.
 */
export class Cluster {
  readonly network: Network = new Network()
  /** Describes each process that exited unexpectedly. */
  readonly exits: string[] = []
  /** Whether processes that start from now on run the newer code. */
  startsUpgraded = false
  private readonly options: ClusterOptions
  private readonly reports: Report[] = []
  private readonly running = new Map<string, Running>()
  private readonly listen: Record<string, string> = {}
  private readonly members: Record<string, string> = {}
  private readonly clientAddresses: Record<string, string> = {}
  private starts = 0

  constructor(options: ClusterOptions) {
    this.options = options
  }

  async startAll(): Promise<void> {
    for (const name of names) {
      const [port = 0, clientPort = 0] = await freePorts(2)
      this.clientAddresses[name] = `127.0.0.1:${clientPort}`
      this.listen[name] = `127.0.0.1:${port}`
      this.members[name] = `127.0.0.1:${await this.network.listen(name, { host: '127.0.0.1', port })}`
    }

    for (const name of names) this.start(name)
    await this.reported('ready')
  }

  start(node: string): void {
    const { folder, program, seed, engine, application } = this.options
    const { members, clientAddresses, startsUpgraded: isUpgraded } = this
    const place = { node, data: join(folder, node), members, listen: this.listen[node] ?? '' }
    const options = { ...place, engine, electionTimeout: 300, snapshotEntries: 300 }
    const start = ++this.starts
    const setup: Setup = {
      application,
      options,
      isUpgraded,
      clientAddresses,
      unfinished: this.unfinished(),
      prefix: `${node}${start}`,
      seed: seed * 1009 + start,
    }

    const subprocess = Subprocess.fork(program, [JSON.stringify(setup)])
    const reported = new Set<Report['type']>()
    subprocess.child.on('message', (report: Report) => {
      this.reports.push(report)
      reported.add(report.type)
    })
    subprocess.child.once('exit', () => {
      const wasKilled = this.running.get(node)?.subprocess !== subprocess
      if (!wasKilled) this.exits.push(`${node} exited unexpectedly with ${subprocess.exitStatus}`)
    })
    this.running.set(node, { subprocess, isUpgraded, reported })
  }

  /** The items that were begun but not acknowledged. Those of running processes are then added twice at once. */
  unfinished(): string[] {
    const items = new Set(this.of('begun').map(({ item }) => item))
    for (const { item } of this.of('acknowledged')) items.delete(item)
    return [...items]
  }

  signal(name: string, signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.running.get(name)?.subprocess.signal(signal)
  }

  /** Resolves after the process's last report. */
  async kill(name: string): Promise<void> {
    const subprocess = this.running.get(name)?.subprocess
    this.running.delete(name)
    await subprocess?.kill()
  }

  /** Restarts the processes that still run the older code, one at a time. */
  async finishUpgrade(): Promise<void> {
    this.startsUpgraded = true
    for (const name of names.filter((one) => this.running.get(one)?.isUpgraded === false)) {
      await this.kill(name)
      this.start(name)
      await this.reported('ready')
    }
  }

  /** Stops the writes, and returns the state of each member. */
  async lists(): Promise<readonly (readonly string[])[]> {
    await this.order('stop', 'idle')
    await this.order('list', 'list')
    return this.of('list').map(({ list }) => list)
  }

  /** Like `lists`, for an application on `synod/libsql`. */
  async states(): Promise<readonly FinalState[]> {
    await this.order('stop', 'idle')
    await this.order('list', 'state')
    return this.of('state').map(({ state }) => state)
  }

  /** The number of commands or transactions that have succeeded. */
  get successes(): number {
    return this.of('acknowledged').length + this.of('call').filter(({ call }) => call.outcome === 'committed').length
  }

  /** Returns all reports of one type, including those of processes that have since been killed. */
  of<Type extends Report['type']>(type: Type): Extract<Report, { type: Type }>[] {
    return this.reports.filter((report): report is Extract<Report, { type: Type }> => report.type === type)
  }

  /** Waits until all running processes have sent a report of this type. Throws if one exits or takes too long. */
  async reported(type: Report['type']): Promise<void> {
    for (const deadline = performance.now() + timeoutMs; ; await sleep(50)) {
      if (this.exits.length > 0) throw new Error(this.exits.join('; '))

      const late = [...this.running].filter(([, { reported }]) => !reported.has(type)).map(([name]) => name)
      if (late.length === 0) return
      if (performance.now() > deadline) throw new Error(`no "${type}" from ${late.join(', ')} in ${timeoutMs} ms`)
    }
  }

  /** Waits until this many more commands are acknowledged. Throws if a process exits, or if it takes too long. */
  async progress(commands: number): Promise<void> {
    const enough = this.successes + commands
    for (const deadline = performance.now() + timeoutMs; this.successes < enough; await sleep(50)) {
      if (this.exits.length > 0) throw new Error(this.exits.join('; '))
      if (performance.now() > deadline) throw new Error(`fewer than ${commands} commands succeeded in ${timeoutMs} ms`)
    }
  }

  private async order(order: Order, response: Report['type']): Promise<void> {
    for (const { subprocess } of this.running.values()) subprocess.child.send(order)
    await this.reported(response)
  }
}
