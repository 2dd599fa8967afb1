import { expect, test } from 'vitest'
import type { NodeId, Protocol } from '../../src/core/index.ts'
import { jsonCodec, World } from '../../src/simulator/index.ts'
import { DirectoryAdmission, Participant, type ParticipantEnvironment } from '../../src/participant/index.ts'

// Goal: a message that is sent only once survives the start of its sender and of its receiver. Method: participants
// that are assembled as in production, on simulated links that open at different times.
//
// A `Participant` runs a user's protocol on one node. On its first start, it is in the phase `joining` until all others
// have recorded the ID of its disk. Only then is it _admitted_, and its protocol starts. So one participant may already
// send while another still waits. `world.run` takes milliseconds, and `world.cut.add('b>c')` cuts the link from b to c.

const nodes = ['a', 'b', 'c']
/** The participants' addresses. Simulated links need none. */
const contacts = Object.fromEntries(nodes.map((id) => [id, '']))

/** The number of messages that a participant keeps for or from each peer while it cannot deliver them. */
const limitPerPeer = 1024
const moreThanTheLimit = 1100

/** Sends the numbers below `count` to each peer when it starts, and lists what it receives. */
class Greeter implements Protocol<string[], number, never> {
  state: string[] = []
  private readonly env: ParticipantEnvironment<number, never>
  private readonly count: number

  constructor(env: ParticipantEnvironment<number, never>, count: number) {
    this.env = env
    this.count = count
  }

  start(): void {
    const peers = nodes.filter((id) => id !== this.env.self)
    for (let number = 0; number < this.count; number++) for (const peer of peers) this.env.send(peer, number)
  }

  receive(number: number, from: NodeId): void {
    this.state.push(`${from}${number}`)
  }

  restore(): void {}

  timeout(): void {}
}

type Greeters = World<Participant<Greeter, number, never>>

/** Starts three participants, each of which sends `count` messages to each peer. */
function startGreeters({ seed = 1, count }: { seed?: number; count: number }): Greeters {
  const codec = jsonCodec<number, never>()
  const world: Greeters = new World({
    seed,
    nodes,
    latency: { kind: 'uniform', min: 1, max: 50 },
    member: (id, ports, diskId) => {
      const admission = new DirectoryAdmission({
        ports,
        contacts,
        role: 'member',
        // No further participants may join.
        isOpen: () => false,
        identity: { cluster: 'participants', self: id, diskId, protocol: codec.protocol },
        failed: (error) => ports.halt({ code: 'disk', message: error.message }),
      })
      const make = (env: ParticipantEnvironment<number, never>): Greeter => new Greeter(env, count)
      // With `waitsForLinks`, a message waits for a link that has not opened yet, instead of being lost.
      const settings = { observer: {}, segmentBytes: 64 * 1024, waitsForLinks: true }
      return new Participant({ id, ports, contacts, admission, make, codec, ...settings })
    },
  })
  for (const id of nodes) world.start(id)
  return world
}

/** Returns what `at` has received from `from`. "b0" is the number 0 from b. */
function received(world: Greeters, { at, from }: { at: NodeId; from: NodeId }): string[] {
  const all = world.node(at).member?.protocol.state ?? []
  return all.filter((message) => message.startsWith(from))
}

test('on a first start, every message arrives in order, whoever is admitted first', () => {
  for (let seed = 1; seed <= 10; seed++) {
    const world = startGreeters({ seed, count: 2 })

    world.run(2000)

    expect(received(world, { at: 'a', from: 'b' }), `seed ${seed}`).toEqual(['b0', 'b1'])
    expect(received(world, { at: 'b', from: 'c' }), `seed ${seed}`).toEqual(['c0', 'c1'])
    expect(received(world, { at: 'c', from: 'a' }), `seed ${seed}`).toEqual(['a0', 'a1'])
  }
})

test('a participant that waits for its admission keeps a limited number of messages', () => {
  // Participant b is not admitted while it cannot reach c.
  const world = startGreeters({ count: moreThanTheLimit })
  world.cut.add('b>c')
  world.run(2000)
  expect(world.node('b').member?.phase).toBe('joining')

  world.cut.clear()
  world.run(2000)

  expect(received(world, { at: 'b', from: 'a' })).toHaveLength(limitPerPeer)
})

test('what a restarted participant sends before its links are open arrives in order, up to a limit', () => {
  const world = startGreeters({ count: moreThanTheLimit })
  world.run(2000)
  const before = received(world, { at: 'b', from: 'a' }).length

  world.kill('a')
  world.start('a')
  world.run(2000)

  const expected = Array.from({ length: limitPerPeer }, (_, number) => `a${number}`)
  expect(received(world, { at: 'b', from: 'a' }).slice(before)).toEqual(expected)
})

test('a peer that starts much later does not get stale messages', () => {
  const world = startGreeters({ count: 2 })
  world.run(2000)
  world.kill('a')
  world.kill('b')
  // The restarted a sends its messages again. They wait at most five seconds for the link to b.
  world.start('a')
  world.run(60_000)

  world.start('b')
  world.run(2000)

  expect(received(world, { at: 'b', from: 'a' })).toEqual([])
})
