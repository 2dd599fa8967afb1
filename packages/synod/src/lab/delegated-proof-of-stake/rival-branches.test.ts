import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { defaultDelegatedProofOfStakeOptions } from '../../protocols/delegated-proof-of-stake/index.ts'
import { ProducerWorld } from './producer-world.ts'

// Goal: honest producers never make two branches irreversible. Method: partitions, and producers that miss turns, so
// that branches grow at different speeds.
//
// A block is "proposed" once three of the four producers have confirmed it, and irreversible once three know that.

const four = ['a', 'b', 'c', 'd']

/** The length of a turn, in milliseconds. */
const turn = 3000

/**
 * Connects only the nodes in `group`, and lets `producers` take their next turns. All other turns are missed. Each
 * letter is a node: `produce(world, 'bcd', 'bcb')` cuts a off, and lets b, c and again b make a block.
 */
function produce(world: ProducerWorld, group: string, producers: string): void {
  const isolated = world.ids.filter((id) => !group.includes(id))
  world.partition(...isolated.map((id) => [id]))

  // The connected nodes announce their heads, and fetch each other's blocks.
  for (const { env, chain } of world.nodes) {
    for (const peer of world.ids)
      if (peer !== env.self) world.ask(env.self, () => env.send(peer, { type: 'head', id: chain.head }))
  }
  world.deliverAll()

  for (const id of producers) {
    do {
      world.now += turn
      world.slot++
    } while (four[world.slot % four.length] !== id)

    world.fire(id, 'turn')
    world.deliverAll()
  }
}

/** Heals the network, and checks that all nodes go on deciding blocks on top of the same first one. */
function expectOneChain(world: ProducerWorld): void {
  world.heal()
  world.pass(40)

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
    world.now += turns * turn
    // The block that d sends to itself is not delivered.
    world.fire('d', 'turn')
    return world.node('d').state.produced.block.slot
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
  world.crash('a')
  world.pass(8)

  world.now += turn
  world.fire('b', 'turn')
  world.now -= turn / 2
  world.deliverAll()
  world.now += turn / 2
  world.pass(24)

  expectOneChain(world)
})

const elected = ['e', 'f', 'g', 'h']

/** Four producers and four candidates. b holds all the stake. With `Infinity`, the earlier election rules apply. */
function electionWorld(safeElectionsFrom: number): ProducerWorld {
  const genesis = { ...defaultDelegatedProofOfStakeOptions.genesis, stakes: { b: 1 }, schedule: four }
  return new ProducerWorld([...four, ...elected], { rules: { genesis, producers: 4, safeElectionsFrom } })
}

test.each([
  ['safe', 0, 'abcabc'],
  ['earlier', Infinity, 'ab'],
])('%s rules: a longer branch does not bring back producers that have handed over', (_, safeFrom, lastTurns) => {
  const world = electionWorld(safeFrom)
  produce(world, 'a', 'a')
  world.ask('b', (node) => void node.elect(elected))
  produce(world, 'bcd', 'bcd')
  produce(world, 'd', 'dddddddddddd')

  produce(world, 'abc', lastTurns)
  for (const id of ['a', 'b']) world.crash(id)
  produce(world, 'cdefgh', '')

  expectOneChain(world)
})

/** The election takes effect on one branch, while its voters have already helped a rival to be proposed. */
function electDuringFork(world: ProducerWorld): void {
  produce(world, 'bcd', '')
  world.ask('b', (node) => void node.elect(elected))
  produce(world, 'bcd', 'bc')
  produce(world, 'd', 'd')

  // b withdraws its vote, so the rival branch keeps the old producers.
  world.ask('b', (node) => void node.elect(four))
  produce(world, 'a', 'aaa')
  produce(world, 'abc', 'b')
  produce(world, 'c', 'c')
  produce(world, 'abd', 'b')
  produce(world, 'a', 'a')

  // Under the earlier rules, the new producers now take over the first branch, and the old ones finish the rival.
  world.partition(['a', ...elected], ['b', 'c', 'd'])
  world.pass(24)
}

test('an election during a fork makes only one branch irreversible', () => {
  const world = electionWorld(0)

  electDuringFork(world)

  expectOneChain(world)
})

test('under the earlier rules, the same election makes two branches irreversible', () => {
  const world = electionWorld(Infinity)

  electDuringFork(world)

  const firstBlocks = ['c', 'e'].map((id) => present(world.node(id).state.decided[0], 'it has decided'))
  expect(firstBlocks[0]).not.toBe(firstBlocks[1])
})

test('finality resumes if half of the producers have passed the election on another branch', () => {
  const world = electionWorld(0)
  world.ask('b', (node) => void node.elect(elected))
  produce(world, 'bc', 'bcbcbcbc')
  produce(world, 'ad', 'dada')

  expectOneChain(world)
})
