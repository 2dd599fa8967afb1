import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { Halt, Logger, NodeId, Protocol } from '../core/index.ts'
import { jsonCodec } from '../simulator/index.ts'
import {
  runParticipant,
  type MachineEnvironment,
  type RunningParticipant,
  type RunParticipantOptions,
} from './index.ts'
import { eventually } from '../../test/fixtures/transport/eventually.ts'
import { freePorts } from '../../../../verify/free-ports.ts'

// Goal: who may join a running group, and what the members then send to it. Method: participants in this process, with
// real disks and sockets, and a protocol that only relays texts.
//
// A joiner is a node beside the founding members. By default it is an observer, which does not vote. A signer may vote.
// If it lost its disk, it could contradict its earlier votes, so the members record which disk each signer has.

/** Forwards each new text to all nodes that it knows. `state` has the texts that it has seen. */
class Gossip implements Protocol<string[], string, never> {
  state: string[] = []
  admitsJoiners = true
  /** Whether `runParticipant` has told it not to vote, as it does for an observer. */
  abstains = false
  readonly nodes: readonly NodeId[]
  private readonly env: MachineEnvironment<string, never>

  constructor(env: MachineEnvironment<string, never>, nodes: readonly NodeId[]) {
    this.env = env
    this.nodes = nodes
  }

  receive(text: string): void {
    if (this.state.includes(text)) return
    this.state.push(text)
    for (const id of this.nodes) this.env.send(id, text)
  }

  abstain(): void {
    this.abstains = true
  }

  restore(): void {}

  start(): void {}

  timeout(): void {}
}

type Options = Partial<RunParticipantOptions<Gossip, string, never>>

const founders = ['a', 'b', 'c']
const fixedGroup: Options = { make: (env, nodes) => Object.assign(new Gossip(env, nodes), { admitsJoiners: false }) }
const running = new Map<NodeId, RunningParticipant<Gossip>>()
const halts = new Map<NodeId, Halt>()
let warnings: string[]
let root: string
let firstPort: number

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'synod-joiners-'))
  firstPort = await freePorts(6)
  warnings = []
  halts.clear()
})

afterEach(async () => {
  await Promise.all([...running.keys()].map(stop))
  rmSync(root, { recursive: true })
})

/** One of the test's six ports. The founders have 0 to 2, and joiners use the later ones. */
function addressAt(offset: number): string {
  return `127.0.0.1:${firstPort + offset}`
}

async function start(node: NodeId, options: Options = {}): Promise<void> {
  const ignore = (): void => undefined
  const log: Logger = { debug: ignore, info: ignore, warn: (text) => void warnings.push(text), error: ignore }
  const participant = await runParticipant<Gossip, string, never>({
    node,
    data: join(root, node),
    group: 'test',
    members: { a: addressAt(0), b: addressAt(1), c: addressAt(2) },
    make: (env, nodes) => new Gossip(env, nodes),
    codec: jsonCodec(),
    segmentBytes: 64 * 1024,
    onHalt: (halt) => void halts.set(node, halt),
    log,
    ...options,
  })
  running.set(node, participant)
}

async function stop(node: NodeId): Promise<void> {
  await running.get(node)?.close()
  running.delete(node)
}

async function wipe(node: NodeId): Promise<void> {
  await stop(node)
  rmSync(join(root, node), { recursive: true })
}

/** Returns undefined unless the node is admitted and running. */
function gossipOf(node: NodeId): Gossip | undefined {
  return running.get(node)?.call((gossip) => gossip)
}

async function untilAdmitted(node: NodeId): Promise<void> {
  await eventually(() => expect(gossipOf(node)).toBeDefined())
}

async function startFounders(options: Options = {}): Promise<void> {
  await Promise.all(founders.map(async (node) => start(node, options)))
  await Promise.all(founders.map(untilAdmitted))
}

async function untilHalted(node: NodeId): Promise<Halt | undefined> {
  await eventually(() => expect(halts.has(node)).toBe(true))
  return halts.get(node)
}

async function untilWarned(text: string): Promise<void> {
  await eventually(() => expect(warnings.join('\n')).toContain(text))
}

/**
 * Checks that a text from one node gets to another. It may be lost while a link reconnects, so each attempt sends anew.
 */
async function expectToReach(from: NodeId, to: NodeId): Promise<void> {
  const before = gossipOf(to)?.state.length ?? 0
  await eventually(() => {
    running.get(from)?.call((gossip) => gossip.receive(`${from} at ${performance.now()}`))
    const news = gossipOf(to)?.state.slice(before) ?? []
    expect(news.some((text) => text.startsWith(from))).toBe(true)
  })
}

test('two joiners hear each other through the one member that is up, also after it has restarted', async () => {
  await startFounders()
  await stop('b')
  await stop('c')

  await start('e', { join: { address: addressAt(3) } })
  await start('f', { join: { address: addressAt(4) } })
  await expectToReach('e', 'f')

  await stop('a')
  await start('a')
  await expectToReach('f', 'e')
  expect(gossipOf('e')?.nodes).toEqual(founders)
})

test('an observer abstains, and may return with an empty disk at another address', async () => {
  await startFounders()
  await start('e', { join: { address: addressAt(3) } })
  await expectToReach('a', 'e')

  await wipe('e')
  // Wait until member a has noticed that e is gone.
  await eventually(() => expect(gossipOf('a')?.nodes).toEqual(founders))
  await start('e', { join: { address: addressAt(4) } })

  await expectToReach('a', 'e')
  expect(gossipOf('e')?.abstains).toBe(true)
})

test('a signer needs a majority at first, and is refused with an empty disk', async () => {
  const signer = { join: { address: addressAt(3), signs: true } }
  await startFounders()
  await stop('b')
  await stop('c')

  // Only a is up, which is not a majority. It connects to e, but e is not admitted.
  await start('e', signer)
  await eventually(() => expect(running.get('a')?.call(({ nodes }) => nodes)).toContain('e'))
  await untilWarned('no connection to b')
  expect(gossipOf('e')).toBe(undefined)

  await start('b')
  await untilAdmitted('e')
  expect(gossipOf('e')?.abstains).toBe(false)

  // Now e returns with an empty disk, to a majority of b and c. Only b has met e's first disk, and it restarts, so it
  // must have stored that.
  await wipe('e')
  await stop('a')
  await stop('b')
  await start('b')
  await start('c')
  await start('e', signer)
  expect(await untilHalted('e')).toMatchObject({
    code: 'lost-disk',
    message: expect.stringContaining('under a new name'),
  })
})

test('a member whose disk was lost is refused, and returns as a joiner', async () => {
  await startFounders()
  await wipe('c')
  await start('c')
  expect(await untilHalted('c')).toMatchObject({
    code: 'lost-disk',
    message: expect.stringContaining('the option `join`'),
  })
  await stop('c')

  await start('c2', { join: { address: addressAt(3) } })

  await expectToReach('c2', 'b')
})

test('a joiner waits while the members are full', async () => {
  await startFounders({ joinersMax: 1 })
  await start('e', { join: { address: addressAt(3) } })
  await eventually(() => expect(running.get('e')?.isConnected).toBe(true))

  await start('f', { join: { address: addressAt(4) } })
  await untilWarned('a has reached its limit of 1 joiners')
  expect(gossipOf('f')).toBe(undefined)

  await stop('e')
  await expectToReach('a', 'f')
})

// Each case has a name, the options of the members, those of the joiner, and the reason that the joiner reports.
test.each([
  ['of a protocol with fixed participants', fixedGroup, {}, 'admits no joiners'],
  ['with joinersMax 0', { joinersMax: 0 }, {}, 'admits no joiners'],
  ['of another group', {}, { group: 'another' }, 'cluster ID mismatch'],
])('members %s refuse a joiner, which stops and says why', async (_, ofMembers, ofJoiner, reason) => {
  await startFounders(ofMembers)

  await start('e', { join: { address: addressAt(3) }, ...ofJoiner })

  expect(await untilHalted('e')).toMatchObject({ code: 'incompatible', message: expect.stringContaining(reason) })
  expect(gossipOf('a')?.nodes).toEqual(founders)
})

test('wrong options are rejected with advice', async () => {
  const address = addressAt(3)

  await expect(start('e')).rejects.toThrow('To join a running blockchain, set `join`')
  await expect(start('a', { join: { address } })).rejects.toThrow('a is the name of a member')
  await expect(start('e', { join: { address: addressAt(0) } })).rejects.toThrow('belongs to member a')
  await expect(start('e', { join: { address: 'nowhere' } })).rejects.toThrow('join.address: nowhere is not host:port')
  await expect(start('e', { join: { address }, ...fixedGroup })).rejects.toThrow('has a fixed set of participants')
  await expect(start('e', { join: { address, sign: true } as never })).rejects.toThrow('did you mean `signs`?')
  await expect(start('a', { joinersMax: -1 })).rejects.toThrow('joinersMax: expected an integer from 0 to 1000')
})
