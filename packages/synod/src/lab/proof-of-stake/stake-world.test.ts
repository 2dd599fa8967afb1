import { describe, expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { proofOfStakeBlocks } from '../../protocols/proof-of-stake/index.ts'
import { VirtualSignatures } from '../../simulator/index.ts'
import { StakeWorld } from './stake-world.ts'

// Goal: complete proof-of-stake nodes meet the protocol's guarantees. Method: validators in lockstep, with only the
// faults that each test injects. `pass(n)` lets n slots go by, and an epoch has four slots. The option `nodes` runs
// only some of the validators, and `slot` is the slot in which they start.
//
// In a node's state, `applied` is its current chain, and `open` lists its blocks that are not final yet. `signed` has
// its own votes, and `proofs` its evidence against validators that have cast conflicting votes.

const four = ['a', 'b', 'c', 'd']

test('all agree, and a block is final after two epochs of votes', () => {
  const world = new StakeWorld(four)

  world.pass(24)

  const states = world.nodes.map(({ state }) => state)
  expect(new Set(states.map(({ applied }) => applied.at(-1)?.id)).size).toBe(1)
  expect(states.map(({ applied }) => applied.length)).toEqual([24, 24, 24, 24])

  // Epoch 6 has just begun, so epoch 4 is final, with the 16 blocks up to its start.
  expect(states.map(({ finalized }) => finalized.epoch)).toEqual([4, 4, 4, 4])
  const decided = world.decided.filter(({ id }) => id === 'a').map(({ index }) => index)
  expect(decided).toEqual(Array.from({ length: 16 }, (_, i) => i + 1))
})

test('finality continues without one of four validators, and stalls without two', () => {
  const world = new StakeWorld(four)
  const finalizedEpoch = (id: string): number => world.node(id).state.finalized.epoch

  world.partition(['a', 'b', 'c'], ['d'])
  world.pass(24)
  expect(finalizedEpoch('a')).toBeGreaterThan(1)

  world.partition(['a', 'b'], ['c', 'd'])
  world.pass(12)
  const before = finalizedEpoch('a')
  world.pass(12)
  expect(finalizedEpoch('a')).toBe(before)

  world.heal()
  world.pass(24)
  expect(new Set(four.map(finalizedEpoch)).size).toBe(1)
  expect(finalizedEpoch('d')).toBeGreaterThan(before + 4)
})

test('a validator restarts after it has signed an invalid block, and restores each valid block once', () => {
  const world = new StakeWorld(four)
  world.pass(3)

  const { state, chain } = world.node('a')
  const head = present(chain.tree.get(chain.head), 'the head is in the tree').block
  const { producer } = head
  // This block has the same slot as its parent, which makes it invalid.
  const content = { ...head, parent: head.id }
  const invalid = proofOfStakeBlocks.sign(state.ledger.chain, content, world.signatures.port(producer))
  world.ask(producer, (node) => {
    expect(node.take(invalid)).toBe(false)
    // The journal also gets a second copy of a valid block.
    node.env.persist({ type: 'block', block: head })
  })

  world.crash(producer)
  world.start(producer)
  expect(world.node(producer).state.open).toEqual(state.open)
})

describe('pitfall N3: the signing guard', () => {
  test('a vote is not sent or resent before it is durable', () => {
    // With disks "by hand", nothing is durable until `sync`.
    const world = new StakeWorld(['a', 'b'], { slot: 9, disks: 'by hand' })
    const votesInFlight = (): number =>
      world.underWay.filter(({ from, message }) => from === 'a' && message.type === 'vote').length

    // Two slots of one epoch pass, in which a signs one vote.
    for (let slot = 0; slot < 2; slot++) {
      world.now += world.rules.blockInterval
      world.fire('a', 'slot')
      world.fire('a', 'vote')
    }
    expect(world.node('a').state.signed).toHaveLength(1)
    expect(votesInFlight()).toBe(0)

    world.sync('a')
    expect(votesInFlight()).toBeGreaterThan(0)
  })

  test('a restarted validator casts no conflicting vote', () => {
    const world = new StakeWorld(four)

    for (let i = 0; i < 6; i++) {
      world.pass(3)
      world.crash('a')
      world.start('a')
    }

    for (const { state } of world.nodes) expect(state.proofs).toEqual({})
    expect(world.node('a').state.finalized.epoch).toBeGreaterThan(1)
  })
})

describe('pitfall N8: equivocating validators', () => {
  test('have no weight in the fork choice', () => {
    const world = new StakeWorld(four, { nodes: ['a', 'b', 'c'] })
    world.pass(8)
    // Second instances of b and c use the same keys, and vote differently.
    const twins = new StakeWorld(four, { nodes: ['b', 'c'], signatures: world.signatures, slot: 8 })
    twins.pass(8)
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
    const world = new StakeWorld(four)
    world.pass(8)
    // A second instance of d sees other blocks, and so casts a conflicting vote.
    const twin = new StakeWorld(four, { slot: 8, signatures: world.signatures, nodes: ['d'] })
    twin.pass(4)
    world.pass(4)
    const other = present(twin.node('d').state.signed.at(-1), 'it has voted')

    world.ask('a', (node) => node.receive({ type: 'vote', vote: other }, 'd'))
    world.pass(8)

    const { state } = world.node('b')
    expect(state.tree.entries[state.applied.at(-1)?.id ?? '']?.stakes).toMatchObject({ a: 32_000_000, d: 0 })
  })
})

test('pitfall N13: a vote for a distant epoch is dropped without verifying its signature', () => {
  const world = new StakeWorld(four)
  world.pass(12)
  const node = world.node('a')
  const vote = present(node.state.signed.at(-1), 'it has voted')
  let verified = 0
  node.env.verify = () => {
    verified++
    return true
  }

  // The current epoch is 3, and votes are accepted up to the next one.
  for (const epoch of [5, 1000]) {
    const far = { ...vote, target: { epoch, root: vote.head } }
    node.receive({ type: 'vote', vote: far }, 'b')
  }

  expect(verified).toBe(0)
})

test('pitfall N14: branches that conflict with a finalized block are pruned', () => {
  const world = new StakeWorld(four)
  world.pass(8)
  world.partition(['a', 'b', 'c'], ['d'])
  world.pass(8)
  world.heal()
  const { state } = world.node('a')
  // The tree also holds the genesis block, which `applied` does not.
  const blocksOffChain = (): number => Object.keys(state.tree.entries).length - 1 - state.applied.length

  // a receives the branch that d has built alone.
  const blocks = Object.values(world.node('d').state.tree.entries).map(({ block }) => block)
  world.ask('a', (node) => node.receive({ type: 'blocks', blocks, wanted: state.finalized.root }, 'd'))
  expect(blocksOffChain()).toBeGreaterThan(0)

  world.pass(20)
  // Fewer than three epochs of blocks are left open.
  expect(state.open.length).toBeLessThan(12)
  expect(blocksOffChain()).toBe(0)
})

test('a validator that was offline neither votes nor proposes until it has the trusted checkpoint', () => {
  const signatures = new VirtualSignatures()
  const others = new StakeWorld(four, { nodes: ['b', 'c', 'd'], signatures })
  others.pass(40)
  const truth = others.node('b').state
  // a starts after 10 epochs. It has been away for more than `absenceMax`, so it needs a checkpoint to trust.
  const late = new StakeWorld(four, { nodes: ['a'], signatures, rules: { absenceMax: 6 }, slot: others.slot })
  const a = late.node('a')

  // a trusts the checkpoint, but does not have its block yet.
  late.ask('a', (node) => expect(node.trust(truth.finalized)).toBe(true))
  late.pass(32)

  expect(a.state).toMatchObject({ signed: [], produced: 0, applied: [] })

  // Once the chain has arrived, it takes part.
  const blocks = truth.applied.map(({ id }) => present(truth.tree.entries[id], 'the tree has the chain').block)
  const wanted = present(blocks.at(-1), 'the others have made blocks').id
  late.ask('a', (node) => node.receive({ type: 'blocks', blocks, wanted }, 'b'))
  late.pass(32)
  expect(a.state.signed.length).toBeGreaterThan(0)
  expect(a.state.produced).toBeGreaterThan(0)
})
