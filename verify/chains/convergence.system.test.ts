import { fork, type ChildProcess } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { build } from 'rolldown'
import { afterAll, beforeAll, test } from 'vitest'
import { present } from 'synod'
import { freePorts } from '../free-ports.ts'
import { atHalfSpeed, realClock } from './chain-clock.ts'
import type { NodeSettings, Report, Request } from './node-messages.ts'

// Goal: each blockchain converges after a long partition, kills and a late joiner. Method: one process for each node,
// with real disks and sockets. Each step waits for a state of the chain, so a busy machine only slows the test down.

/** The nodes that start the chain. Node e joins later. */
const founders = ['a', 'b', 'c', 'd']
/** A node that catches up gets at most this many blocks in one response. */
const responseBlocksMax = 8
/** The length of each side's branch. Fetching it takes more than two responses. */
const forkLength = 20
const pollMs = 200
const pollsMax = 600
/** Votes must be on time for finality. If a step takes this many polls, the machine is too busy for the slot length. */
const pollsPerSlowdown = 40
const slowdownMax = 16

const root = mkdtempSync(join(tmpdir(), 'synod-chains-'))
const program = join(root, 'node-process.mjs')

// A bundle starts with a fraction of the CPU time that the source needs.
beforeAll(async () => {
  await build({
    input: join(import.meta.dirname, 'node-process.ts'),
    platform: 'node',
    resolve: { conditionNames: ['@synod/source', 'node', 'import'] },
    output: { file: program, codeSplitting: false },
  })
})

afterAll(() => rmSync(root, { recursive: true }))

/** The processes of one chain's nodes (node-process.ts), which the test starts, kills and polls. */
class Network {
  private readonly processes = new Map<string, ChildProcess>()
  private readonly shared: Omit<NodeSettings, 'node' | 'data' | 'unreachable' | 'clock'>
  private readonly joinerAddress: string
  private clock = realClock

  constructor(engine: NodeSettings['engine'], firstPort: number) {
    const members = Object.fromEntries(founders.map((id, i) => [id, `127.0.0.1:${firstPort + i}`]))
    const privateKeys = Object.fromEntries([...founders, 'e', 'alice'].map((name) => [name, newKey()]))
    this.shared = { engine, members, privateKeys, responseBlocksMax, time: Math.floor(Date.now() / 1000) }
    this.joinerAddress = `127.0.0.1:${firstPort + founders.length}`
  }

  async start(node: string, unreachable: readonly string[] = []): Promise<void> {
    const data = join(root, this.shared.engine, node)
    const joining = founders.includes(node) ? {} : { join: { address: this.joinerAddress } }
    const settings: NodeSettings = { ...this.shared, ...joining, node, data, unreachable, clock: this.clock }
    this.processes.set(node, fork(program, [JSON.stringify(settings)], { execArgv: [] }))
    await this.nextMessage(node)
  }

  async kill(node: string): Promise<void> {
    const child = this.processOf(node)
    this.processes.delete(node)
    if (child.kill('SIGKILL')) await once(child, 'exit')
  }

  /** Sends a request to a node's process, and returns its report, or undefined if the node has not been admitted yet. */
  async ask(node: string, request: Request): Promise<Report | undefined> {
    this.processOf(node).send(request)
    const response = await this.nextMessage(node)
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

  private async nextMessage(node: string): Promise<Report | string> {
    const child = this.processOf(node)
    return new Promise((resolve, reject) => {
      const exited = (): void => reject(new Error(`the process of ${node} has ended`))
      child.once('exit', exited)
      child.once('message', (message: Report | string) => {
        child.off('exit', exited)
        resolve(message)
      })
    })
  }

  private processOf(node: string): ChildProcess {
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

/** The number of blocks by which the shortest chain extends past the blocks that all chains share. */
function forkDepth(reports: readonly Report[]): number {
  const chains = reports.map(({ blocks }) => blocks)
  const shortest = Math.min(...chains.map(({ length }) => length))
  let shared = 0
  while (shared < shortest && new Set(chains.map((blocks) => blocks[shared])).size === 1) shared++
  return shortest - shared
}

test.concurrent.for(['proof-of-work', 'proof-of-stake', 'delegated-proof-of-stake'] as const)(
  '%s converges after a long partition, kills and a late joiner',
  { timeout: 400_000 },
  async (engine, { expect }) => {
    await using network = new Network(engine, await freePorts(founders.length + 1))
    await Promise.all(founders.map(async (node) => network.start(node)))
    await network.until('all have a block', founders, (all) => all.every(({ blocks }) => blocks.length > 0))

    // Alice spends her money on both sides of a partition, and one node is killed meanwhile.
    for (const node of ['a', 'b']) await network.ask(node, { type: 'cut', unreachable: ['c', 'd'] })
    for (const node of ['c', 'd']) await network.ask(node, { type: 'cut', unreachable: ['a', 'b'] })
    await network.ask('a', { type: 'pay', to: 'bob' })
    await network.ask('c', { type: 'pay', to: 'carol' })
    await network.kill('b')
    await network.start('b', ['c', 'd'])
    const sides = await network.until(
      'both sides have a long branch with a payment',
      ['a', 'c'],
      (both) => forkDepth(both) >= forkLength && both.every(({ paid }) => paid.length > 0),
    )
    expect(sides.map(({ paid }) => paid)).toEqual([['bob'], ['carol']])

    // The partition heals while one node is down, and a node with an empty disk joins.
    await network.kill('c')
    for (const node of ['a', 'b', 'd']) await network.ask(node, { type: 'cut', unreachable: [] })
    await network.start('e')
    await network.until('the joiner has caught up', ['e'], (all) => all.every(({ paid }) => paid.length > 0))
    await network.start('c')

    // All nodes must decide the same block at a height that neither side had reached during the partition.
    const height = Math.max(...sides.map(({ blocks }) => blocks.length)) + 1
    const reports = await network.until('all have decided one block above the fork', [...founders, 'e'], (all) => {
      const blocksThere = new Set(all.map(({ blocks }) => blocks[height - 1]))
      return blocksThere.size === 1 && all.every(({ decided }) => decided >= height)
    })

    // Only one of the two payments survives, and it is the same on every node.
    const recipients = new Set(reports.map(({ paid }) => paid.join(' and ')))
    expect([...recipients]).toEqual([expect.stringMatching(/^(?:bob|carol)$/)])
  },
)
