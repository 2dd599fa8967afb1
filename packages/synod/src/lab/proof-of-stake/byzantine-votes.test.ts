import { describe, expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { StakeWorld } from './stake-world.ts'

// Goal: conflicting votes are punished, and votes for distant epochs cost nothing to reject.
// Method: validators in lockstep. `pass(n)` lets n slots go by, and an epoch has four slots. The option `nodes` runs
// only some of the validators, and `slot` is the slot in which they start. In a node's state, `applied` is its current
// chain, `signed` has its own votes, and `proofs` its evidence against validators that have cast conflicting votes.

describe('pitfall N8: equivocating validators', () => {
  test('have no weight in the fork choice', () => {
    const world = new StakeWorld(['a', 'b', 'c', 'd'], { nodes: ['a', 'b', 'c'] })
    world.pass(8)
    // Second instances of b and c use the same keys, and vote differently.
    const twins = new StakeWorld(['a', 'b', 'c', 'd'], { nodes: ['b', 'c'], signatures: world.signatures, slot: 8 })
    twins.pass(8)

    // Meanwhile a is cut off and builds a branch of its own, while the original b and c build another.
    world.partition(['a'], ['b', 'c'])
    world.pass(8)
    const { chain, state } = world.node('a')
    const headOfA = chain.head

    // a receives the votes of both instances, which is evidence against b and c.
    for (const instances of [world, twins]) {
      const votes = ['b', 'c'].flatMap((id) => instances.node(id).state.signed)
      for (const vote of votes) world.ask('a', (node) => node.receive({ type: 'vote', vote }, 'b'))
    }
    expect(Object.keys(state.proofs).toSorted()).toEqual(['b', 'c'])

    // Their branch would outweigh a's, if their votes still counted.
    world.heal()
    world.pass(1)
    expect(state.applied.map(({ id }) => id)).toContain(headOfA)
  })

  test('are slashed by a block that contains the evidence', () => {
    const world = new StakeWorld(['a', 'b', 'c', 'd'])
    world.pass(8)
    // A second instance of d sees other blocks, and so casts a conflicting vote.
    const twin = new StakeWorld(['a', 'b', 'c', 'd'], { slot: 8, signatures: world.signatures, nodes: ['d'] })
    twin.pass(4)
    world.pass(4)
    const conflicting = present(twin.node('d').state.signed.at(-1), 'it has voted')

    world.ask('a', (node) => node.receive({ type: 'vote', vote: conflicting }, 'd'))
    world.pass(8)

    const { state } = world.node('b')
    const head = present(state.applied.at(-1), 'the chain has blocks')
    // The tree of blocks has each validator's stake as of each block. a still has its initial stake, and d has none.
    const fullStake = 32_000_000
    expect(state.tree.entries[head.id]?.stakes).toMatchObject({ a: fullStake, d: 0 })
  })
})

test('pitfall N13: a vote for a distant epoch is dropped without verifying its signature', () => {
  const world = new StakeWorld(['a', 'b', 'c', 'd'])
  world.pass(12)
  const node = world.node('a')
  const vote = present(node.state.signed.at(-1), 'it has voted')
  let verified = 0
  node.env.verify = () => {
    verified++
    return true
  }

  // After 12 slots, the current epoch is 3. Votes are accepted up to epoch 4, so 5 is the first that is too distant.
  for (const epoch of [5, 1000]) {
    const far = { ...vote, target: { epoch, root: vote.head } }
    node.receive({ type: 'vote', vote: far }, 'b')
  }

  expect(verified).toBe(0)
})
