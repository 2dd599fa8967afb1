import { generateKeyPairSync } from 'node:crypto'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { present } from 'synod'
import { Subprocess } from '../../scripts/subprocess.ts'
import { atHalfSpeed, realClock } from './chain-clock.ts'
import type { NodeSettings, Report, Request } from './node-messages.ts'

// Runs a blockchain for convergence.system.test.ts, with one process for each node.

/** The nodes that start the chain. Node e joins later. */
export const founders: readonly string[] = ['a', 'b', 'c', 'd']
/** A node that catches up gets at most this many blocks in one response. */
const responseBlocksMax = 4

const pollMs = 200
const pollsMax = 600
/**
 * Votes must be on time for finality. If a wait takes this many polls, the machine is too busy for the slot length, and
 * the nodes' clock is set to half its speed. This repeats until the clock is `slowdownMax` times as slow as real time.
 */
const pollsPerSlowdown = 40
const slowdownMax = 16

interface NetworkOptions {
  readonly engine: NodeSettings['engine']
  /** The path of a bundle of node-process.ts. */
  readonly program: string
  /** The folder that gets the nodes' data directories. */
  readonly root: string
  /** The first of five free ports: one for each founder, and one for the joiner. */
  readonly firstPort: number
}

/** The processes of one chain's nodes (node-process.ts), which the test starts, kills and polls. */
export class Network {
  private readonly processes = new Map<string, Subprocess>()
  private readonly shared: Omit<NodeSettings, 'node' | 'data' | 'unreachable' | 'clock'>
  private readonly joinerAddress: string
  private readonly program: string
  private readonly root: string
  private clock = realClock

  constructor({ engine, program, root, firstPort }: NetworkOptions) {
    this.program = program
    this.root = root

    const members = Object.fromEntries(founders.map((id, i) => [id, `127.0.0.1:${firstPort + i}`]))
    const privateKeys = Object.fromEntries([...founders, 'e', 'alice'].map((name) => [name, newKey()]))
    this.shared = { engine, members, privateKeys, responseBlocksMax, time: Math.floor(Date.now() / 1000) }
    this.joinerAddress = `127.0.0.1:${firstPort + founders.length}`
  }

  /** Starts or restarts a node, and waits for its first message. Its messages to the nodes in `unreachable` are lost. */
  async start(node: string, { unreachable = [] }: { readonly unreachable?: readonly string[] } = {}): Promise<void> {
    const data = join(this.root, this.shared.engine, node)
    const joining = founders.includes(node) ? {} : { join: { address: this.joinerAddress } }
    const settings: NodeSettings = { ...this.shared, ...joining, node, data, unreachable, clock: this.clock }
    const started = Subprocess.fork(this.program, [JSON.stringify(settings)], [])
    this.processes.set(node, started)
    await started.nextMessage()
  }

  async kill(node: string): Promise<void> {
    const killed = this.processOf(node)
    this.processes.delete(node)
    await killed.kill()
  }

  /** Makes each of these nodes lose its messages to the nodes in `unreachable`. This replaces any earlier cut. */
  async cut(nodes: readonly string[], { unreachable }: { readonly unreachable: readonly string[] }): Promise<void> {
    for (const node of nodes) await this.ask(node, { type: 'cut', unreachable })
  }

  /** Submits a transaction in which alice pays all her money to `to`. */
  async spendAlicesMoney({ via, to }: { readonly via: string; readonly to: string }): Promise<void> {
    await this.ask(via, { type: 'pay', to })
  }

  /** Sends a request to a node's process, and returns its report, or undefined if the node has not been admitted yet. */
  private async ask(node: string, request: Request): Promise<Report | undefined> {
    const response = await this.processOf(node).ask<Report | string>(request)
    return typeof response === 'string' ? undefined : response
  }

  /** Waits until the reports of these nodes satisfy the condition, and returns them. */
  async until(what: string, nodes: readonly string[], holds: (reports: Report[]) => boolean): Promise<Report[]> {
    for (let polls = 1; ; polls++) {
      if (polls % pollsPerSlowdown === 0 && this.clock.slowdown < slowdownMax) await this.slowDown()

      const responses = await this.reportsOf(nodes)
      const reports = responses.filter((report) => report !== undefined)
      if (reports.length === nodes.length && holds(reports)) return reports

      if (polls === pollsMax) {
        const heads = responses.map((report) => report && summaryOf(report))
        throw new Error(`expected that ${what}, but ${nodes.join(', ')} report ${JSON.stringify(heads)}`)
      }
      await sleep(pollMs)
    }
  }

  private async slowDown(): Promise<void> {
    this.clock = atHalfSpeed(this.clock)
    // A request for a report also sets the node's clock.
    await this.reportsOf([...this.processes.keys()])
  }

  private async reportsOf(nodes: readonly string[]): Promise<(Report | undefined)[]> {
    return Promise.all(nodes.map(async (node) => this.ask(node, { type: 'report', clock: this.clock })))
  }

  private processOf(node: string): Subprocess {
    return present(this.processes.get(node), `${node} is running`)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.processes.keys()].map(async (node) => this.kill(node)))
  }
}

function summaryOf({ blocks, decided, paid }: Report): object {
  return { height: blocks.length, head: blocks.at(-1), decided, paid }
}

function newKey(): string {
  return generateKeyPairSync('ed25519').privateKey.export({ format: 'pem', type: 'pkcs8' })
}
