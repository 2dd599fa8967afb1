import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { bundledLibraryFlags } from '../../scripts/bundled-library.ts'
import { Subprocess } from '../../scripts/subprocess.ts'
import type { Request, Status } from './member.ts'
import { timeLimitMs, until } from './waiting.ts'

export const nodes = ['a', 'b', 'c']

/** Each member has one port for its peers, and one for HTTP. */
export const portsOfCluster = 2 * nodes.length

const libraryFlags = await bundledLibraryFlags()

/** How the members differ from usual ones. */
interface MemberSetup {
  /** Returns the command and the arguments that start Node.js for the member with this data directory. */
  readonly launcherFor?: (data: string) => readonly string[]
  /** Flags of Node.js. */
  readonly flags?: readonly string[]
  /** Options of `createClient`. */
  readonly options?: object
}

/** Three processes that run member.ts. */
export class Cluster implements AsyncDisposable {
  readonly token: string = randomUUID()
  readonly migrationToken: string = randomUUID()
  private readonly secret = randomUUID()
  private readonly processes = new Map<string, Subprocess>()
  private readonly folder: string
  private readonly firstPort: number
  private readonly setup: MemberSetup

  constructor(folder: string, firstPort: number, setup: MemberSetup = {}) {
    this.folder = folder
    this.firstPort = firstPort
    this.setup = setup
  }

  dataOf(node: string): string {
    return join(this.folder, node)
  }

  httpAddressOf(node: string): string {
    return `127.0.0.1:${this.firstPort + nodes.length + nodes.indexOf(node)}`
  }

  processOf(node: string): Subprocess {
    const found = this.processes.get(node)
    assert.ok(found !== undefined, `member ${node} has not been started`)
    return found
  }

  /** Starts the members that are not running, and waits until they have a quorum. */
  async start(): Promise<void> {
    const stopped = nodes.filter((node) => this.processes.get(node)?.isRunning !== true)
    await Promise.all(stopped.map(async (node) => this.startMember(node)))
  }

  async ask(node: string, request: Request): Promise<Status> {
    return this.processOf(node).ask(request)
  }

  async statuses(): Promise<Status[]> {
    return Promise.all(nodes.map(async (node) => this.ask(node, { type: 'status' })))
  }

  /** The member that has received the latest `BEGIN`, and so runs that transaction. */
  async owner(): Promise<string> {
    const statuses = await this.statuses()
    const times = statuses.map(({ lastBeginAt }) => lastBeginAt)
    const latest = Math.max(...times)

    const owner = nodes[times.indexOf(latest)]
    assert.ok(owner !== undefined && latest > 0, 'no member has received a BEGIN')
    return owner
  }

  /** Kills the leader. If it runs the latest transaction, another member becomes the leader first. */
  async killLeaderButNotOwner(): Promise<void> {
    const owner = await this.owner()

    await until('another member leads', async () => {
      await this.ask(owner, { type: 'stop-leading' })
      const statuses = await this.statuses()
      const leader = nodes.find((node, index) => node !== owner && statuses[index]?.leads === true)
      if (leader === undefined) return false

      await this.processOf(leader).kill()
      return true
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const running of this.processes.values()) await running.kill()
  }

  private async startMember(node: string): Promise<void> {
    const members = Object.fromEntries(nodes.map((name, index) => [name, `127.0.0.1:${this.firstPort + index}`]))
    const http = { listen: this.httpAddressOf(node), token: this.token, migrationToken: this.migrationToken }
    const { launcherFor, flags = [], options } = this.setup
    const data = this.dataOf(node)
    const config = { ...options, node, members, secret: this.secret, data, http }

    const program = [...flags, ...libraryFlags, join(import.meta.dirname, 'member.ts'), JSON.stringify(config)]
    const [command = '', ...args] = [...(launcherFor?.(data) ?? []), process.execPath, ...program]
    const stdio = ['ignore', 'pipe', 'pipe', 'ipc'] as const
    const started = new Subprocess(command, args, { stdio, waitTimeoutMs: timeLimitMs })

    this.processes.set(node, started)
    await started.nextMessage()
  }
}
