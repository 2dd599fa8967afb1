// Goal: names that were renamed or deprecated since the first release (commit 78bc5fe) still compile and work. Method:
// each test is a small program written against that release. The old names in backticks are the subject of the tests.
// A "world" is a simulated cluster, and `world.run(ms, condition)` runs it until the condition holds, and says if it
// did.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, expectTypeOf, onTestFinished, test, vi } from 'vitest'
import { Part, present, voting } from 'synod'
import type { Links, LogEngine, NodeId, Standing } from 'synod'
import { initialDetectorState, PerfectDetector } from 'synod/failure-detectors'
import type { Stamp } from 'synod/failure-detectors'
import type { Unary } from 'synod/grpc'
import { defaultMemberOptions, Member, readContact, writeContact } from 'synod/member'
import type { Contact, EngineEnvironment, Replica } from 'synod/member'
import { defaultMultiPaxosOptions, MultiPaxos } from 'synod/multi-paxos'
import { defaultRaftOptions, Raft, raftCodec } from 'synod/raft'
import type { Durable, Message, RaftState } from 'synod/raft'
import { GuardedHost, Transport } from 'synod/runtime'
import type { PeerTraffic } from 'synod/runtime'
import { World } from 'synod/simulator'
import { putOf, Store } from 'synod/store'
import { electionTimeout, fastRaftOptions, logEngineClaims, MemberWorld, randomWorld } from 'synod/testing'
import { RaftWorld, TallyMachine, tallyOperation } from 'synod/testing'
import type { LogEngineParts, TallyContext } from 'synod/testing'
import { resolveConfig, startServer } from '../src/api/index.ts'
import type { ServerConfig } from '../src/api/index.ts'

const nodes = ['a', 'b', 'c']
const nothing = (): void => undefined
const silent = { debug: nothing, info: nothing, warn: nothing, error: nothing }
const machine = (): TallyMachine => new TallyMachine()
const raftOptions = { ...defaultRaftOptions, ...fastRaftOptions, electionTimeout }

type OwnEngine = Omit<LogEngine<RaftState, Message, Durable>, 'status'> & { readonly standing: Standing }

/**
 * An engine as a program for the first release would write it: it wraps Raft, and has only the old names. Its
 * `standing`, now called `status`, is a new object at each reading.
 */
function ownEngine(env: EngineEnvironment<Message, Durable>): OwnEngine {
  const raft = new Raft(env, raftOptions)
  return {
    get state() {
      return raft.state
    },
    get standing() {
      const { term, leader, leading, decided, lastIndex, compacted, snapshot, repairing } = raft.standing
      const { membership, committedMembership, parting, stranded } = raft.standing
      const log = { decided, lastIndex, compacted, snapshot, repairing, stranded }
      return { term, leader, leading, membership, committedMembership, parting, ...log }
    },
    restore: (record) => raft.restore(record),
    start: () => raft.start(),
    receive: (message, from) => raft.receive(message, from),
    timeout: (timer) => raft.timeout(timer),
    bootstrap: (membership) => raft.bootstrap(membership),
    checkpoint: () => raft.checkpoint(),
    lost: (what) => raft.lost(what),
    propose: (command) => raft.propose(command),
    read: (id) => raft.read(id),
    snapshotAt: (index) => raft.snapshotAt(index),
    compact: (snapshot, through) => raft.compact(snapshot, through),
    transfer: (to) => raft.transfer(to),
    resign: () => raft.resign(),
    change: (changes) => raft.change(changes),
  }
}

type TallyMember = Member<Message, Durable, TallyContext>

/** Starts the three members, and returns the leader once there is one. */
function startAndElect(world: World<TallyMember>): TallyMember {
  const leader = (): TallyMember | undefined =>
    nodes.map((id) => world.node(id).member).find((member) => member?.standing.leading === true)

  for (const id of nodes) world.start(id)
  world.run(10_000, () => leader() !== undefined)
  return present(leader(), 'a leader is elected')
}

/** Whether an operation that is submitted to this member gets applied. */
function commits(world: World<TallyMember>, replica: Replica<TallyContext>): boolean {
  let isApplied = false
  replica.submit(tallyOperation(7), { applied: () => (isApplied = true), failed: nothing, readable: nothing })

  return world.run(5000, () => isApplied)
}

test('an engine with only `standing` runs in a world of members, and its `parting` is read', () => {
  const world = new MemberWorld({ seed: 1, nodes, machine }, { codec: raftCodec, engine: ownEngine })
  const leader = startAndElect(world)
  expect(commits(world, leader)).toBe(true)

  const removed = present(
    leader.standing.membership.voters.find((id) => id !== leader.options.self),
    'a follower',
  )
  world.kill(removed)
  leader.change([{ type: 'remove', id: removed }], nothing)

  // `parting` lists the removed members to which the leader still sends, until they learn of their removal.
  expect(world.run(5000, () => leader.engine.standing.parting.length > 0)).toBe(true)
  expect([leader.standing.parting, leader.status.removedPeers]).toEqual([[removed], [removed]])
  expect([leader.standing.stranded, leader.status.unrepairable]).toEqual([false, false])
})

test('an engine with only `standing` runs in the suite and in a random world', () => {
  const parts: LogEngineParts<RaftState, Message, Durable, NodeId> = {
    name: 'own',
    create: ownEngine,
    invariants: [],
    look: ({ id }) => id,
  }
  const [claim] = logEngineClaims(parts)

  expect(() => present(claim, 'a claim').prove()).not.toThrow()
  expect(randomWorld(parts, 1)).toEqual(randomWorld({ ...parts, create: (env) => new Raft(env, raftOptions) }, 1))
})

test('`standing` of Multi-Paxos follows its state', () => {
  const engine = new MultiPaxos({ self: 'a' } as MultiPaxos['env'], defaultMultiPaxosOptions)
  const { standing } = engine

  engine.state.decided = 3
  expect([standing.decided, standing.parting, standing.stranded]).toEqual([3, [], false])
})

test('a member has `standing`, `departing`, `tally` and `hasRoom`', () => {
  const member = startAndElect(new RaftWorld({ seed: 1, nodes, machine }))
  const replica: Replica<TallyContext> = member
  expect([replica.standing.leader, replica.departing, member.hasRoom()]).toEqual([member.options.self, false, true])

  const before = member.tally.leaderChanges
  member.tally.led({ leader: 'z' })
  expect(member.tally.leaderChanges).toBe(before + 1)
})

test('`trust` of a member follows `distrust` of its engine', () => {
  const distrust = { witnesses: 2, expects: () => false, giveUp: nothing, publish: () => true }
  const policies = [{}, { distrust }].map((added) => {
    const engine: typeof ownEngine = (env) => Object.assign(ownEngine(env), added)
    const world = new MemberWorld({ seed: 1, nodes, machine }, { codec: raftCodec, engine })
    world.start('a')
    world.run(100)

    const { trust } = present(world.member('a'), 'a member')
    return [
      trust.forwardsToLeader,
      trust.acceptsMessage('read'),
      trust.believes(new Set('b')),
      trust.believes(new Set('bc')),
    ]
  })

  // Without `distrust`, a member believes any peer. With it, a member needs two witnesses.
  expect(policies).toEqual([
    [true, true, true, true],
    [false, false, false, true],
  ])
})

test('the state of Raft has `heard`, `beats` and `parting`, which stay out of clones', () => {
  const world = new RaftWorld({ seed: 1, nodes, machine })
  const leader = startAndElect(world)
  const state = leader.engine.state as RaftState

  const removed = present(
    nodes.find((id) => id !== leader.options.self),
    'a follower',
  )

  world.kill(removed)
  leader.change([{ type: 'remove', id: removed }], nothing)
  expect(world.run(5000, () => state.progress[removed]?.parting !== undefined)).toBe(true)

  // `left` counts the election timeouts for which the leader keeps sending to the removed member.
  expect(state.progress[removed]?.parting?.left).toBe(10)
  expect(state.beats).toBe(state.heartbeatRounds)
  state.heard = true
  expect(state.heardFromLeader).toBe(true)

  expect(JSON.stringify(state)).not.toMatch(/"(heard|beats|parting|left)"/)
  expect(Object.getOwnPropertyNames(structuredClone(state))).toEqual(Object.keys(state))
})

test('the state of Multi-Paxos has its former names', () => {
  const { state } = new MultiPaxos({ self: 'a' } as MultiPaxos['env'], defaultMultiPaxosOptions)
  Object.assign(state, { heard: true, seen: 3, behind: 4 })

  expect(state).toMatchObject({ heardFromLeader: true, highestRoundSeen: 3, mustLearnThrough: 4 })
  expect([state.goesBy, state.beats]).toEqual([state.activeMembership, state.heartbeatRounds])
  expect(Object.keys(state)).not.toContain('goesBy')
})

test('the parts of a member have their former names, and so have their methods', () => {
  const member = startAndElect(new RaftWorld({ seed: 1, nodes, machine }))

  expect(member.news).toBe(member.deferredMessages)
  expect(member.acquaintances).toBe(member.membership.knownDisks)
  expect(member.publication).toBe(member.membership.selfDescription)
  expect(member.syncs).toBe(member.syncWatch)
  expect(member.upkeep).toBe(member.snapshots.compaction)
  expect(member.journal.holder).toBe(member.journal.dependencies)
  expect([member.circle.hears('b'), member.departure.begun, member.room.here]).toEqual([true, false, true])

  const settle = vi.spyOn(member, 'afterEngineCall')
  member.settled()
  expect(settle).toHaveBeenCalledOnce()
})

test('a key finds its earlier changes with `last`', () => {
  const store = new Store()
  for (const key of ['a', 'b', 'a', 'a']) store.apply(putOf(Buffer.from(key), Buffer.from('v')))
  const key = present(store.keys.get('a'), 'the key')
  const revisionOf = (place: number): number => store.log.pageOf(place).modRevision(place)

  // The key was put at revisions 2, 4 and 5. `last` returns the newest place in the log that matches, or 0.
  expect(revisionOf(key.last((place) => revisionOf(place) <= 3))).toBe(2)
  expect([key.last(() => true), key.last(() => false)]).toEqual([key.newest, 0])
})

test('links with only `estrange` are told of a removed member', () => {
  class OwnLinks implements Links {
    readonly estranged: NodeId[] = []
    private readonly inner: Links
    constructor(inner: Links) {
      this.inner = inner
    }
    send(...frame: Parameters<Links['send']>): boolean {
      return this.inner.send(...frame)
    }
    reconfigure(contacts: Readonly<Record<NodeId, string>>): void {
      this.inner.reconfigure(contacts)
    }
    estrange(peer: NodeId): void {
      this.estranged.push(peer)
      expect(this.inner).toHaveProperty('estrange')
      this.inner.estrange?.(peer)
    }
  }

  const allLinks: OwnLinks[] = []
  const contacts = Object.fromEntries(nodes.map((name) => [name, writeContact({ name })]))
  const membership = { ...voting(nodes), contacts }
  const world = new World<TallyMember>({
    seed: 1,
    nodes,
    member: (self, ports, diskId) => {
      const links = new OwnLinks(ports.links)
      allLinks.push(links)
      const options = { ...defaultMemberOptions, cluster: '00000000000000c1', self, membership, diskId }
      return new Member({
        ports: { ...ports, links },
        engine: ownEngine,
        codec: raftCodec,
        machine: machine(),
        // A removed member's links are closed after this many milliseconds.
        options: { ...options, farewell: 100 },
      })
    },
  })

  const leader = startAndElect(world)
  expect(commits(world, leader)).toBe(true)

  const removed = present(
    nodes.find((id) => id !== leader.options.self),
    'a follower',
  )

  leader.change([{ type: 'remove', id: removed }], nothing)
  expect(world.run(30_000, () => allLinks.some(({ estranged }) => estranged.includes(removed)))).toBe(true)
})

test('a transport has `estrange`', () => {
  const listen = { host: '127.0.0.1', port: 0 }
  const transport = new Transport({ host: new GuardedHost(nothing), listen, log: silent, random: () => 0.5 })
  const required = vi.spyOn(transport, 'requireHandshake')

  transport.estrange('b')
  expect(required.mock.calls).toEqual([['b']])
})

test('a world has `visit`, and its links have `impose` and `lift`', () => {
  const world = new RaftWorld({ seed: 1, nodes, machine })
  const link = world.link('a>b')
  const cut = { cut: true }

  link.impose(cut)
  expect(link.isCut).toBe(true)
  link.lift(cut)
  expect(link.isCut).toBe(false)

  world.start('a')
  world.run(10)
  const node = world.node('a')
  const call = vi.fn<() => void>()
  // `visit` runs an event's `call` on a node. `life` names the node's incarnation. `kind` and `detail` only label
  // the event in the simulation's trace.
  const event: Partial<Parameters<typeof world.visit>[0]> = { node, life: node.life, kind: 0, detail: 0, call }
  world.visit(event as Parameters<typeof world.visit>[0])
  world.run(10)
  expect(call).toHaveBeenCalledOnce()
})

test('a part reads its state as `own`', () => {
  class Counter extends Part<{ count: number }> {
    next(): number {
      return ++this.own.count
    }
  }
  const state = { count: 1 }

  expect([new Counter(() => state).next(), state.count]).toEqual([2, 2])
})

test('a detector may override `beat` and `hear`', () => {
  const calls: string[] = []
  class Logged extends PerfectDetector {
    protected override beat(): void {
      calls.push('beat')
      super.beat()
    }
    protected override hear(stamp: Stamp, from: NodeId): ReturnType<PerfectDetector['hear']> {
      calls.push(`hear ${from}`)
      return super.hear(stamp, from)
    }
  }

  const send = (to: NodeId): void => void calls.push(`send ${to}`)
  const env = { self: 'a', send, sendAhead: send, setTimer: nothing, clearTimer: nothing, choose: () => 0 }
  const state = { ...initialDetectorState }
  const detector = new Logged(env, ['a', 'b'], { intervalMin: 1, intervalMax: 2, delayMax: 3 }, () => state)

  detector.start(1)
  detector.receive({ type: 'heartbeat', incarnation: 1, sequence: 1 }, 'b')

  expect(calls).toEqual(['beat', 'send b', 'hear b'])
  expect(state.heard).toEqual({ b: { incarnation: 1, sequence: 1 } })
})

test('the keys of a store are a map', () => {
  const store = new Store()
  for (const key of ['a', 'b']) store.apply(putOf(Buffer.from(key), Buffer.from('v')))
  const keys: ReadonlyMap<string, { readonly text: string; readonly exists: boolean }> = store.keys

  expect([...keys.keys()]).toEqual(['a', 'b'])
  expect(keys.values().next().value).toMatchObject({ text: 'a', exists: true })
  expect([...keys]).toEqual([...keys.entries()])

  const visited: [string, unknown][] = []
  keys.forEach((key, text) => visited.push([text, key]))
  expect(visited).toEqual(['a', 'b'].map((text) => [text, keys.get(text)]))
})

test('a contact, a call and the traffic of a peer are built without the later fields', () => {
  const contact: Contact = { name: 'a', peerUrls: ['http://127.0.0.1:1'], clientUrls: [], disk: undefined }
  expect(readContact(writeContact(contact))).toEqual({ ...contact, features: [] })
  expectTypeOf<Omit<Unary, 'onCancel'>>().toExtend<Unary>()
  expectTypeOf<Omit<PeerTraffic, 'lastRoundTrip'>>().toExtend<PeerTraffic>()
})

test('a server starts from a configuration without the later fields', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-deprecated-'))
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))

  const sharedFields = {
    name: 'a',
    engine: 'raft',
    heartbeatInterval: 10,
    electionTimeout: 100,
    maxRequestBytes: 4096,
  } as const
  const { clientAddresses, peerAddress, cluster, self } = resolveConfig({
    ...sharedFields,
    listenClientUrls: 'http://127.0.0.1:0',
    listenPeerUrls: 'http://127.0.0.1:0',
    initialClusterToken: 'deprecated',
    initialClusterState: 'new',
    quotaBackendBytes: 0,
    snapshotCount: 1000,
    logLevel: 'error',
    logFormat: 'json',
  })

  const config: ServerConfig = {
    ...sharedFields,
    directory,
    clientAddresses,
    metricsAddresses: [],
    advertisedClientUrls: undefined,
    peerAddress,
    tls: { clients: undefined, peers: undefined },
    cluster,
    self,
    state: 'new',
    maxLearners: 1,
    strictAdd: false,
    quotaBytes: 1024 * 1024,
    snapshotEntries: 1000,
    slowRequestThreshold: 0,
    slowSyncThreshold: 0,
    warnings: [],
  }

  const server = await startServer(config, silent)
  try {
    expect(server.seat).toBe(server.identity)
    const body = JSON.stringify({ key: btoa('k'), value: btoa('v') })
    const response = await fetch(`${server.clientUrls[0]}/v3/kv/put`, { method: 'POST', body })
    expect(await response.json()).toMatchObject({ header: { revision: '2' } })
  } finally {
    await server.stop(100)
  }
})
