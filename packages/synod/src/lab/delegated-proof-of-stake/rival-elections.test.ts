import { expect, test } from 'vitest'
import { expectOneChain, four, produce } from '../../../test/fixtures/delegated-proof-of-stake/rival-branches.ts'
import { present } from '../../core/index.ts'
import { defaultDelegatedProofOfStakeOptions, type Entry } from '../../protocols/delegated-proof-of-stake/index.ts'
import { ProducerWorld } from './producer-world.ts'

// An election of new producers during a fork never makes two branches irreversible. A block is _proposed_ once three of
// the four producers have confirmed it by building on it. It is _irreversible_, or decided, once three have shown with
// a later block that they know it to be proposed. A producer never confirms the same height on two branches.
//
// `produce(world, 'bcd', 'bcb')` connects only b, c and d, and lets b, c and again b make a block. `world.pass(n)` lets
// n normal turns pass. `expectOneChain` heals the network, and checks that all nodes go on deciding blocks on top of
// the same first one. `four` is the list of the initial producers, a to d.

const elected = ['e', 'f', 'g', 'h']

/**
 * Four producers and four candidates. b holds all the stake, so its vote (`elect`) decides who produces. Once an
 * election has taken effect, the old producers _hand over_ to the new ones.
 *
 * The safe election rules apply from the slot `safeElectionsFrom` on. Before that, the rules of earlier releases apply,
 * under which a handover can come before the election is irreversible. The candidates need not show that they run, so
 * that the block with the vote is also the one that elects them.
 */
function electionWorld({ safeElectionsFrom }: { safeElectionsFrom: number }): ProducerWorld {
  const genesis = { ...defaultDelegatedProofOfStakeOptions.genesis, stakes: { b: 1 }, schedule: four }
  return new ProducerWorld([...four, ...elected], {
    rules: { genesis, producers: 4, safeElectionsFrom, readyProducersFrom: Infinity },
  })
}

// `handoverTurns` lists the turns that complete the handover under those rules.
test.each([
  { rules: 'safe', safeElectionsFrom: 0, handoverTurns: 'abcabc' },
  { rules: 'earlier', safeElectionsFrom: Infinity, handoverTurns: 'ab' },
])(
  '$rules rules: a longer branch does not bring back producers that have handed over',
  ({ safeElectionsFrom, handoverTurns }) => {
    const world = electionWorld({ safeElectionsFrom })
    // a makes a block at height 1 while it is cut off, so it cannot confirm the election, which gets the same height.
    produce(world, 'a', 'a')

    // b, c and d get the election proposed. Then d is cut off, and builds a long branch without a handover.
    world.ask('b', (node) => void node.elect(elected))
    produce(world, 'bcd', 'bcd')
    produce(world, 'd', 'dddddddddddd')

    // The others hand over on a shorter branch, and two of them shut down.
    produce(world, 'abc', handoverTurns)
    for (const id of ['a', 'b']) world.crash(id)

    // The remaining nodes see both branches. On d's, too few producers are left to decide anything.
    produce(world, 'cdefgh', '')

    expectOneChain(world)
  },
)

/**
 * Builds two branches from the genesis, each with a proposed block. The letters are the blocks' producers:
 *
 *     height         1  2  3  4  5
 *     first branch   b  c  d  b  a     Block 1 has the election. It is proposed with d's block.
 *     rival branch   a  a  a  b  c     It has no election. Block 3 is proposed with c's block.
 *
 * The blocks are made in this order: the first branch up to height 3, the whole rival, and the rest of the first.
 */
function electDuringFork(world: ProducerWorld): void {
  // Cut a off, and start the first branch. d makes its block alone, so only d knows that the election is proposed.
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
  const world = electionWorld({ safeElectionsFrom: 0 })

  electDuringFork(world)

  expectOneChain(world)
})

test('under the earlier rules, the same election makes two branches irreversible', () => {
  const world = electionWorld({ safeElectionsFrom: Infinity })

  electDuringFork(world)

  const firstDecidedBy = (id: string): string => present(world.node(id).state.decided[0], 'it has decided')
  expect(firstDecidedBy('c')).not.toBe(firstDecidedBy('e'))
})

test('finality resumes if half of the producers have passed the election on another branch', () => {
  const world = electionWorld({ safeElectionsFrom: 0 })
  world.ask('b', (node) => void node.elect(elected))

  // b and c build a branch with the election. a and d sign blocks on another branch, up to a greater height than that
  // of the election, and so cannot confirm that height again.
  produce(world, 'bc', 'bcbcbcbc')
  produce(world, 'ad', 'dada')

  expectOneChain(world)
})

test('nominees are elected on one branch and replaced on another, and only one branch hands over', () => {
  const genesis = { ...defaultDelegatedProofOfStakeOptions.genesis, stakes: { b: 1 }, schedule: four }
  const world = new ProducerWorld([...four, ...elected], { rules: { genesis, producers: 4 } })
  const headOf = (id: string): Entry => present(world.node(id).chain.tree.get(world.node(id).chain.head), 'the head')

  // Block 1 nominates the candidates. b is then cut off, so their proofs never reach it, and it votes for itself.
  world.ask('b', (node) => void node.elect(elected))
  world.pass(1)
  world.partition(['b'], ['a', 'c', 'd', ...elected])
  world.ask('b', (node) => void node.elect(['b']))
  world.pass(24)

  // Each branch has held an election, but b cannot make its own irreversible.
  expect(headOf('a').schedule).toEqual(elected)
  expect(headOf('b')).toMatchObject({ schedule: four, next: { schedule: ['b'] }, irreversible: 0 })

  // On the surviving branch, b is a newcomer. Its second vote takes effect there once it has shown that it runs.
  const decidedByA = [...world.node('a').state.decided]
  expectOneChain(world)
  expect(world.node('b').state.decided.slice(0, decidedByA.length)).toEqual(decidedByA)
  expect(headOf('a').schedule).toEqual(['b'])
})
