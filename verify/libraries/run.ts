import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Subprocess } from '../../scripts/subprocess.ts'
import { freePorts } from '../free-ports.ts'
import type { Request, Response, Settings } from './application.ts'
import type { Release } from './scenario.ts'

/** Runs one named check. It decides whether a failure ends the scenario. */
export type Check = (title: string, run: () => Promise<void>) => Promise<void>

const nodes = ['a', 'b', 'c']
/** Long enough that only a hang reaches it, even on a busy machine. */
const timeLimitMs = 120_000

function resultOf(response: Response): unknown {
  if ('error' in response) throw new Error(response.error)
  return response.result
}

/** Three processes that run application.ts. */
class Cluster implements AsyncDisposable {
  private readonly folder = mkdtempSync(join(tmpdir(), 'synod-libraries-'))
  private readonly processes = new Map<string, Subprocess>()
  private readonly library: string
  private readonly nodeFlags: readonly string[]
  private readonly members: Readonly<Record<string, string>>

  constructor(library: string, firstPort: number, nodeFlags: readonly string[]) {
    this.library = library
    this.nodeFlags = nodeFlags
    this.members = Object.fromEntries(nodes.map((node, index) => [node, `127.0.0.1:${firstPort + index}`]))
  }

  get pids(): Record<string, number | undefined> {
    return Object.fromEntries([...this.processes].map(([node, { child }]) => [node, child.pid]))
  }

  get killed(): string[] {
    return nodes.filter((node) => this.processes.get(node)?.exitStatus === 'SIGKILL')
  }

  /** Starts a member, and waits until it has run `setup`. */
  async start(node: string, release: Release): Promise<void> {
    const config = { node, members: this.members, data: join(this.folder, node), transactionTimeLimit: timeLimitMs }
    const settings: Settings = { library: this.library, release, config }
    const args = [...this.nodeFlags, join(import.meta.dirname, 'application.ts'), JSON.stringify(settings)]

    const stdio = ['ignore', 'pipe', 'pipe', 'ipc'] as const
    const started = new Subprocess(process.execPath, args, { stdio, waitTimeoutMs: timeLimitMs })
    this.processes.set(node, started)
    resultOf(await started.nextMessage())
  }

  async ask<Result>(node: string, request: Request): Promise<Result> {
    const asked = this.processes.get(node)
    assert.ok(asked !== undefined)
    return resultOf(await asked.ask(request)) as Result
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const running of this.processes.values()) await running.kill()
    rmSync(this.folder, { recursive: true })
  }
}

/** Starts three members together, runs a library's steps on a follower, and then restarts the leader that it killed. */
export async function runScenario(
  library: string,
  check: Check,
  nodeFlags: readonly string[] = process.execArgv,
): Promise<void> {
  await using cluster = new Cluster(library, await freePorts(nodes.length), nodeFlags)

  let leader: string | undefined
  await check('three members start together, and each runs the migrator', async () => {
    await Promise.all(nodes.map(async (node) => cluster.start(node, 'first')))
    leader = await cluster.ask<string>('a', { type: 'leader' })
  })
  if (leader === undefined) return

  const follower = leader === 'a' ? 'b' : 'a'
  for (const title of await cluster.ask<string[]>(follower, { type: 'titles' })) {
    await check(title, async () => cluster.ask(follower, { type: 'step', title, pids: cluster.pids }))
  }

  await check('the killed leader restarts, its migrator changes nothing, and all copies are equal', async () => {
    const before = await cluster.ask(follower, { type: 'dump' })
    const [killed, ...others] = cluster.killed
    assert.ok(killed !== undefined && others.length === 0, 'the steps must kill exactly one member')

    await cluster.start(killed, 'second')

    for (const node of nodes) assert.equal(await cluster.ask(node, { type: 'dump' }), before)
  })
}
