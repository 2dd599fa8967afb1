import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { defaultDelegatedProofOfStakeOptions } from '../../protocols/delegated-proof-of-stake/index.ts'
import { ProducerWorld } from './producer-world.ts'

// Goal: honest producers never make two branches irreversible. Method: partitions, and producers that miss turns, so
// that branches grow at different speeds.
//
// Time is divided into numbered slots. Slot 1 is b's turn to make a block, then come c, d, a, and b again. With each
// block, its producer also _confirms_ the blocks of that branch, but never a height that it has confirmed on another
// branch. A block becomes final in two stages:
//
// 1. It is _proposed_ once three of the four producers have confirmed it.
// 2. It is _irreversible_, or decided, once three have shown with a later block that they know it to be proposed.
//
// A node follows the branch with the highest proposed block, and among those the longest. `world.pass(n)` lets n turns
// pass in which every producer makes its block.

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

  // b, c and d get block 1 proposed, and b and d show that they know it. c is the third to show that, but is cut off by
  // then. So only c decides the block.
  produce(world, 'bcd', 'bcdb')
  produce(world, 'c', 'c')
  expect(world.nodes.map(({ state }) => state.decided.length)).toEqual([0, 0, 1, 0])

  // a builds a longer branch alone. If b and d switched to it, the three would make it irreversible too.
  produce(world, 'a', 'aaaaa')
  produce(world, 'abd', 'bdabdabda')

  expectOneChain(world)
})

test('a producer does not leave a block that it has just proposed, while its disk is slow', () => {
  const world = new ProducerWorld(four)
  produce(world, 'bcd', 'bc')

  // Returns the slot of the newest block that d has made. A producer sends a block to itself first, and publishes it
  // once it is durable. That message is not delivered here, as with a slow disk.
  const takeTurnOfDAfter = (turns: number): number => {
    world.now += turns * turn
    world.fire('d', 'turn')
    return world.node('d').state.produced.block.slot
  }

  // d's block in slot 3 gets block 1 proposed. In slot 7, d must not make another block on a branch without that one.
  expect([takeTurnOfDAfter(1), takeTurnOfDAfter(4)]).toEqual([3, 3])
})

test('producers that have confirmed a higher rival block do not make a lower one irreversible', () => {
  const world = new ProducerWorld(four)

  // The first branch. Only d knows that its block 1 is proposed.
  produce(world, 'bcd', 'bc')
  produce(world, 'd', 'd')

  // a builds a longer rival, to which b and c switch. Only c knows that block 3 of the rival is proposed.
  produce(world, 'a', 'aaa')
  produce(world, 'abc', 'b')
  produce(world, 'c', 'c')

  // b and a learn from d that block 1 is proposed, and build on the first branch. Three producers have now shown that
  // they know it. But a and b have confirmed higher blocks of the rival, so they must not count.
  produce(world, 'abd', 'b')
  produce(world, 'a', 'a')

  // c returns with the higher proposed block, and the rival becomes irreversible.
  produce(world, 'bcd', 'bcdbcdbcd')

  expectOneChain(world)
})

test('a producer resumes if its clock was set back while its block waited for the disk', () => {
  const world = new ProducerWorld(four)

  // Without a, no block is proposed unless b takes part.
  world.crash('a')
  world.pass(8)

  // b makes a block. When that block is durable, it seems to come from the future, so b itself drops it.
  world.now += turn
  world.fire('b', 'turn')
  world.now -= turn / 2
  world.deliverAll()
  world.now += turn / 2
  world.pass(24)

  expectOneChain(world)
})

const elected = ['e', 'f', 'g', 'h']

/**
 * Four producers and four candidates. b holds all the stake, so its vote (`elect`) decides who produces. Once an
 * election has taken effect, the old producers _hand over_ to the new ones.
 *
 * The safe election rules apply from the slot `safeElectionsFrom` on. Before that, the rules of earlier releases apply,
 * under which a handover can come before the election is irreversible.
 */
function electionWorld(safeElectionsFrom: number): ProducerWorld {
  const genesis = { ...defaultDelegatedProofOfStakeOptions.genesis, stakes: { b: 1 }, schedule: four }
  return new ProducerWorld([...four, ...elected], { rules: { genesis, producers: 4, safeElectionsFrom } })
}

// Each row has the rules, their `safeElectionsFrom`, and the turns that complete the handover under those rules.
test.each([
  ['safe', 0, 'abcabc'],
  ['earlier', Infinity, 'ab'],
])('%s rules: a longer branch does not bring back producers that have handed over', (_, safeFrom, handoverTurns) => {
  const world = electionWorld(safeFrom)
  produce(world, 'a', 'a')

  // The election is proposed. Then d is cut off, and builds a long branch without a handover.
  world.ask('b', (node) => void node.elect(elected))
  produce(world, 'bcd', 'bcd')
  produce(world, 'd', 'dddddddddddd')

  // The others hand over on a shorter branch, and two of them shut down.
  produce(world, 'abc', handoverTurns)
  for (const id of ['a', 'b']) world.crash(id)

  // The remaining nodes see both branches. On d's, too few producers are left to decide anything.
  produce(world, 'cdefgh', '')

  expectOneChain(world)
})

/** An election takes effect on one branch, although the old producers have helped a rival branch to be proposed. */
function electDuringFork(world: ProducerWorld): void {
  // The first branch has the election. Only d knows that it is proposed.
  produce(world, 'bcd', '')
  world.ask('b', (node) => void node.elect(elected))
  produce(world, 'bcd', 'bc')
  produce(world, 'd', 'd')

  // b withdraws its vote, so the rival branch keeps the old producers. Only c knows that a block of it is proposed.
  world.ask('b', (node) => void node.elect(four))
  produce(world, 'a', 'aaa')
  produce(world, 'abc', 'b')
  produce(world, 'c', 'c')

  // b and a return to the first branch, and show that they know the election to be proposed.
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

  // b and c build a branch with the election. a and d sign blocks on another branch, up to a greater height than that
  // of the election, and so cannot confirm that height again.
  produce(world, 'bc', 'bcbcbcbc')
  produce(world, 'ad', 'dada')

  expectOneChain(world)
})
