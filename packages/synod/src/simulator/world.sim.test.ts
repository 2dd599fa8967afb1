import { expect, test } from 'vitest'
import { TallyCluster } from '../../test/fixtures/member/tally-cluster.ts'
import { idleProcess } from '../../test/fixtures/simulator/idle-world.ts'
import { World } from './world.ts'
import type { SimulatedNode } from './simulated-node.ts'

// Checks the simulated handshakes, after which a node may send to a peer. A node's `welcomedBy` holds the peers that
// have accepted its handshake. `TallyCluster` is a world with the three members a, b and c. `run(n)` lets n ms pass,
// and `resetLink(from, to)` closes a connection, after which `from` repeats its handshake.

test('both sides repeat the handshake after a halted node restarts', () => {
  const greetings = new Set<string>()
  const world = new World<SimulatedNode>({
    seed: 1,
    nodes: ['a', 'b'],
    // A process that only connects to both nodes, and accepts and records each handshake (`greeted`).
    member: (id, ports) => ({
      ...idleProcess,
      diskId: id,
      options: { cluster: 'c' },
      open: (opened) => {
        ports.links.reconfigure({ a: '', b: '' })
        opened(id)
      },
      greeted: ({ from, to }, answer) => {
        greetings.add(`${from} to ${to}`)
        const noRefusal = undefined
        answer(noRefusal)
      },
    }),
  })

  world.start('a')
  world.start('b')
  world.run(100)
  expect(greetings).toEqual(new Set(['a to b', 'b to a']))

  greetings.clear()
  // Starting b again without killing it first is how a halted node restarts.
  world.start('b')
  world.run(100)

  expect(greetings).toEqual(new Set(['a to b', 'b to a']))
})

test('a paused node ignores the handshake response of a peer that has since lost power', () => {
  const cluster = new TallyCluster({ engine: 'raft' })
  cluster.startAll()
  cluster.run(1000)

  // While c is paused, it repeats its handshake with a, which responds and then loses power.
  cluster.node('c').busyUntil = cluster.now + 1000
  cluster.resetLink('c', 'a')
  cluster.run(500)
  cluster.powerCut('a')
  cluster.run(1000)

  // c has handled a's response only after a's power cut, so it must not consider itself connected to a.
  expect([...cluster.node('c').welcomedBy]).toEqual(['b'])
})

test('a reset also ends a second handshake that is still in flight', () => {
  const cluster = new TallyCluster({ engine: 'raft', options: { watermarks: true, fastFailover: true } })
  cluster.startAll()
  cluster.run(1000)

  // Removing and adding c's contacts, the addresses of its peers, starts a handshake. a's responses take 50 ms:
  //
  //      0 ms   c starts the first handshake
  //     20 ms   c starts the second handshake
  //    ~50 ms   the first completes, and the connection is reset at once
  //    ~70 ms   the response to the second arrives, and must not count as a new connection
  const { links } = cluster.runningMember('c').ports
  const { contacts = {}, welcomedBy } = cluster.node('c')
  cluster.link('a>c').impair({ latency: { kind: 'uniform', min: 50, max: 50 } })
  for (let handshakes = 0; handshakes < 2; handshakes++) {
    links.reconfigure({})
    links.reconfigure(contacts)
    cluster.run(20)
  }
  cluster.run(100, () => welcomedBy.has('a'))

  cluster.resetLink('c', 'a')
  cluster.run(1000)

  // a learns c's release from a handshake, and forgets it when the connection closes. So c must have connected again.
  expect(cluster.runningMember('a').core.links.isConnected('c')).toBe(true)
})
