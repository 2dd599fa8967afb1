import { expect, test } from 'vitest'
import { ProducerWorld } from './producer-world.ts'

// Goal: honest producers never make two branches irreversible. Method: partitions, and producers that miss turns, so
// that branches grow at different speeds.

const four = ['a', 'b', 'c', 'd']

/** Connects only the nodes in `group`, and lets `producers` take their next turns. All other turns are missed. */
function produce(world: ProducerWorld, group: string, producers: string): void {
  world.partition(...world.manual.ids.filter((id) => !group.includes(id)).map((id) => [id]))
  for (const { env, chain } of world.nodes) {
    for (const peer of world.manual.ids)
      if (peer !== env.self) world.manual.ask(env.self, () => env.send(peer, { type: 'head', id: chain.head }))
  }
  world.exchange()
  for (const id of producers) {
    do world.now += 3000
    while (four[++world.slot % 4] !== id)
    world.manual.fire(id, 'turn')
    world.exchange()
  }
}

function expectOneChain(world: ProducerWorld): void {
  world.heal()
  world.pass(24)
  const decided = world.nodes.map(({ state }) => state.decided)
  for (const ids of decided) expect(ids[0]).toBe(decided[0]?.[0])
  for (const ids of decided) expect(ids.length).toBeGreaterThan(20)
}

test('producers do not leave a proposed block for a longer branch', () => {
  const world = new ProducerWorld(four)
  produce(world, 'bcd', 'bcdb')
  produce(world, 'c', 'c')
  expect(world.nodes.map(({ state }) => state.decided.length)).toEqual([0, 0, 1, 0])
  produce(world, 'a', 'aaaaa')
  produce(world, 'abd', 'bdabdabda')
  expectOneChain(world)
})

test('a producer does not leave a block that it has just proposed, while its disk is slow', () => {
  const world = new ProducerWorld(four)
  produce(world, 'bcd', 'bc')
  const slots = [1, 4].map((turns) => {
    world.now += turns * 3000
    // The block that d sends to itself is not delivered.
    world.manual.fire('d', 'turn')
    return world.manual.node('d').state.produced.block.slot
  })
  expect(slots).toEqual([3, 3])
})

test('producers that have confirmed a higher rival block do not make a lower one irreversible', () => {
  const world = new ProducerWorld(four)
  produce(world, 'bcd', 'bc')
  // Only d knows that block 1 is proposed.
  produce(world, 'd', 'd')
  produce(world, 'a', 'aaa')
  produce(world, 'abc', 'b')
  // Only c knows that block 3 of a's branch is proposed.
  produce(world, 'c', 'c')
  produce(world, 'abd', 'b')
  produce(world, 'a', 'a')
  produce(world, 'bcd', 'bcdbcdbcd')
  expectOneChain(world)
})

test('a producer resumes if its clock was set back while its block waited for the disk', () => {
  const world = new ProducerWorld(four)
  world.manual.crash('a')
  world.pass(8)
  world.now += 3000
  world.manual.fire('b', 'turn')
  world.now -= 1500
  world.exchange()
  world.now += 1500
  world.pass(24)
  expectOneChain(world)
})

test('a longer branch does not bring back producers that have handed over and shut down', () => {
  const elected = ['e', 'f', 'g', 'h']
  const world = new ProducerWorld([...four, ...elected], { schedule: four })
  produce(world, 'a', 'a')
  world.manual.ask('b', (node) => void node.elect(elected))
  produce(world, 'bcd', 'bcd')
  produce(world, 'd', 'dddddd')
  produce(world, 'abc', 'ab')
  for (const id of ['a', 'b']) world.manual.crash(id)
  produce(world, 'cdefgh', '')
  expectOneChain(world)
})
