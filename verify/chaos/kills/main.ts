import assert from 'node:assert/strict'
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { choose, present, seeded } from 'synod/internal/core'
import { exitOnSignals } from '../../../bench/src/cluster.ts'
import { positiveInteger, readOptions, runProgram } from '../../../bench/src/options.ts'
import { bundledLibraryFlags } from '../../../scripts/bundled-library.ts'
import { Subprocess } from '../../../scripts/subprocess.ts'
import { freePorts } from '../../free-ports.ts'
import type { Message, Request } from './member.ts'

const usage = `Kills members of synod/libsql while all of them write: alone or together, inside a checkpoint or at any moment. Each
must recover from its own files, and have exactly the writes that were acknowledged or left unknown.

  npm run chaos:kills -- --kills 200

  --kills N   how many processes to kill, at least (default 8)
  --seed S    selects the members and the moments (default: the time)

Exit code 0: no violation. 1: violations. 2: wrong usage.
`

interface Options {
  readonly kills: number
  readonly seed: number
}

const nodes = ['a', 'b', 'c']
/** The kinds take turns, so that even a short run has all of them. */
const kinds = [
  { title: 'alone in a checkpoint', isInCheckpoint: true, killsAll: false },
  { title: 'alone at any moment', isInCheckpoint: false, killsAll: false },
  { title: 'together in a checkpoint', isInCheckpoint: true, killsAll: true },
  { title: 'together at any moment', isInCheckpoint: false, killsAll: true },
]
/** A checkpoint of this load makes more writes than this. */
const checkpointWritesMax = 8
const waitTimeoutMs = 120_000

/** Three processes that run member.ts. */
class Members implements AsyncDisposable {
  readonly outcomes = { acknowledged: new Set<string>(), rejected: new Set<string>() }
  private readonly processes = new Map<string, Subprocess>()
  private readonly folder: string
  private readonly firstPort: number

  constructor(folder: string, firstPort: number) {
    this.folder = folder
    this.firstPort = firstPort
  }

  processOf(node: string): Subprocess {
    return present(this.processes.get(node), 'the member has been started')
  }

  /** Returns once it has had a write acknowledged. */
  async start(node: string): Promise<void> {
    const members = Object.fromEntries(nodes.map((name, index) => [name, `127.0.0.1:${this.firstPort + index}`]))
    const config = JSON.stringify({ node, members, data: join(this.folder, node) })

    const args = [...(await bundledLibraryFlags()), join(import.meta.dirname, 'member.ts'), config]
    const started = new Subprocess(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe', 'ipc'], waitTimeoutMs })
    this.processes.set(node, started)

    started.child.on('message', (message: Message) => {
      if ('id' in message) this.outcomes[message.type].add(message.id)
    })
    await this.next(node, 'acknowledged')

    // A repair would hide a recovery that has failed.
    assert.doesNotMatch(started.output, /gets the database from its peers/)
  }

  send(node: string, request: Request): void {
    this.processOf(node).child.send(request)
  }

  async next(node: string, type: Message['type']): Promise<Message> {
    for (;;) {
      const message = await this.processOf(node).nextMessage<Message>()
      if (message.type === type) return message
    }
  }

  async untilKilled(node: string): Promise<void> {
    const dying = this.processOf(node)
    await dying.ended()
    assert.equal(dying.exitStatus, 'SIGKILL', dying.output)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const running of this.processes.values()) await running.kill()
  }
}

function read(args: string[]): Options {
  const { kills, seed } = readOptions(args, {
    kills: { type: 'string', default: '8' },
    seed: { type: 'string', default: String(Date.now() % 1_000_000_000) },
  })
  return { kills: positiveInteger('--kills', kills), seed: positiveInteger('--seed', seed) }
}

/** Returns a summary. */
async function killRepeatedly(members: Members, { kills, seed }: Options): Promise<string> {
  const rng = seeded(seed)
  const counts = new Map(kinds.map((kind) => [kind, 0]))

  for (let round = 0, total = 0; total < kills; round++) {
    const kind = present(kinds[round % kinds.length], 'the index is in range')
    const victims = kind.killsAll ? nodes : [present(nodes[choose(rng, nodes.length)], 'likewise')]
    await sleep(choose(rng, 1000))

    for (const node of victims) {
      const write = 1 + choose(rng, checkpointWritesMax)
      if (kind.isInCheckpoint) members.send(node, { type: 'die-in-checkpoint', write })
      else members.processOf(node).signal('SIGKILL')
    }
    await Promise.all(victims.map(async (node) => members.untilKilled(node)))
    await Promise.all(victims.map(async (node) => members.start(node)))

    total += victims.length
    counts.set(kind, (counts.get(kind) ?? 0) + victims.length)
  }
  return [...counts].map(([kind, count]) => `${count} ${kind.title}`).join(', ')
}

async function checkStates(members: Members): Promise<void> {
  const askAll = async (request: Request, response: Message['type']): Promise<Message[]> => {
    for (const node of nodes) members.send(node, request)
    return Promise.all(nodes.map(async (node) => members.next(node, response)))
  }

  await askAll({ type: 'stop' }, 'stopped')
  const [state, ...others] = await askAll({ type: 'report' }, 'state')
  assert.ok(state?.type === 'state')
  for (const other of others) assert.deepEqual(other, state, 'the members have different states')

  const { ids, missingUpdates, integrity } = state
  const { acknowledged, rejected } = members.outcomes
  const applied = new Set(ids)
  const lost = [...acknowledged].filter((id) => !applied.has(id))
  const appliedInError = [...rejected].filter((id) => applied.has(id))

  assert.deepEqual(
    { lost, appliedInError, appliedTwice: ids.length - applied.size, missingUpdates, integrity },
    { lost: [], appliedInError: [], appliedTwice: 0, missingUpdates: 0, integrity: 'ok' },
  )
}

async function run(options: Options): Promise<number> {
  exitOnSignals()
  // The members start hundreds of times, and their modules are then compiled only once.
  process.env['NODE_COMPILE_CACHE'] = join(import.meta.dirname, '../../../node_modules/.cache/node-compile')

  using folder = mkdtempDisposableSync(join(tmpdir(), 'synod-kills-'))
  await using members = new Members(folder.path, await freePorts(nodes.length))

  console.log(`seed ${options.seed}`)
  await Promise.all(nodes.map(async (node) => members.start(node)))
  const summary = await killRepeatedly(members, options)
  await checkStates(members)

  console.log(`${members.outcomes.acknowledged.size} writes acknowledged; killed ${summary}\nno violation`)
  return 0
}

process.exitCode = await runProgram({ name: 'chaos:kills', usage, read, run }, process.argv.slice(2))
