import { expect, test, vi } from 'vitest'
import { voting } from 'synod'
import type { Links, NodeId } from 'synod'
import { defaultMemberOptions, Member, writeContact } from 'synod/member'
import { raftCodec } from 'synod/raft'
import { GuardedHost, Transport } from 'synod/runtime'
import { World } from 'synod/simulator'
import { RaftWorld } from 'synod/testing'
import {
  doNothing,
  expectCommit,
  firstReleaseEngine,
  followerOf,
  machine,
  nodes,
  silent,
  startAndElect,
  type TallyMember,
} from '../fixtures/deprecated-names/first-release.ts'

// Programs for the first release (commit 78bc5fe) must still compile and work. These cover its names for the links
// between members, such as `estrange`, which is now `requireHandshake`, and some of its names in the simulator. A world
// is a simulated cluster. `world.run(ms, condition)` runs it until the condition holds, and says if it did.

test('links with only `estrange` are told of a removed member', () => {
  /** Wraps the simulator's links, and records the peers that `estrange` is called for. */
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

  // Build a cluster in which each member uses `OwnLinks`. A contact is a member's encoded metadata.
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
        engine: firstReleaseEngine,
        codec: raftCodec,
        machine: machine(),
        // A removed member's links are closed after this many milliseconds.
        options: { ...options, farewell: 100 },
      })
    },
  })

  const leader = startAndElect(world)
  expectCommit(world, leader)

  const removed = followerOf(leader)

  leader.change([{ type: 'remove', id: removed }], doNothing)
  expect(world.run(30_000, () => allLinks.some(({ estranged }) => estranged.includes(removed)))).toBe(true)
})

test('a transport has `estrange`', () => {
  const listen = { host: '127.0.0.1', port: 0 }
  const transport = new Transport({ host: new GuardedHost(doNothing), listen, log: silent, random: () => 0.5 })
  const required = vi.spyOn(transport, 'requireHandshake')

  transport.estrange('b')
  expect(required.mock.calls).toEqual([['b']])
})

test('a world has `visit`, and its links have `impose` and `lift`', () => {
  const world = new RaftWorld({ seed: 1, nodes, machine })
  const link = world.link('a>b')
  const cut = { cut: true }

  // `impose` starts a fault on the link from a to b, and `lift` ends it.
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
