import { describe, expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { proofOfStakeBlocks } from '../../protocols/proof-of-stake/index.ts'
import { VirtualSignatures } from '../../simulator/index.ts'
import { StakeWorld } from './stake-world.ts'

// Goal: a validator that restarts, or returns after a long absence, signs nothing that it must not.
// Method: validators in lockstep. `pass(n)` lets n slots go by, and an epoch has four slots. The option `nodes` runs
// only some of the validators, and `slot` is the slot in which they start. In a node's state, `applied` is its current
// chain, and `signed` has its own votes. `ask(id, action)` runs an action as an event at that node, `fire` fires one of
// its timers, and `underWay` has the messages in flight.

test('a validator restarts after it has signed an invalid block, and restores each valid block once', () => {
  const world = new StakeWorld(['a', 'b', 'c', 'd'])
  world.pass(3)

  const { state, chain } = world.node('a')
  const head = present(chain.tree.get(chain.head), 'the head is in the tree').block
  const { producer } = head
  // This block has the same slot as its parent, which makes it invalid.
  const content = { ...head, parent: head.id }
  const chainId = state.ledger.chain
  const signerOfProducer = world.signatures.port(producer)
  const invalid = proofOfStakeBlocks.sign(chainId, content, signerOfProducer)
  world.ask(producer, (node) => {
    // `take` handles a block that has arrived, and returns whether it was added to the node's tree of blocks.
    expect(node.take(invalid)).toBe(false)
    // The journal also gets a second copy of a valid block.
    node.env.persist({ type: 'block', block: head })
  })

  world.crash(producer)
  world.start(producer)
  // `open` lists the blocks that are not final yet. The producer has the same ones as a, without any addition.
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
    const world = new StakeWorld(['a', 'b', 'c', 'd'])

    for (let i = 0; i < 6; i++) {
      world.pass(3)
      world.crash('a')
      world.start('a')
    }

    // No node has evidence of conflicting votes (`proofs`), although the votes have finalized several epochs.
    for (const { state } of world.nodes) expect(state.proofs).toEqual({})
    expect(world.node('a').state.finalized.epoch).toBeGreaterThan(1)
  })
})

test('a validator that was offline neither votes nor proposes until it has the trusted checkpoint', () => {
  // Two separate worlds share their signing keys. In the first, b, c and d build a chain without a.
  const signatures = new VirtualSignatures()
  const others = new StakeWorld(['a', 'b', 'c', 'd'], { nodes: ['b', 'c', 'd'], signatures })
  others.pass(40)
  const stateOfB = others.node('b').state

  // In the second, a starts alone, 10 epochs late. After more than `absenceMax` epochs, signatures cannot prove which
  // chain is the true one. So the operator must name a finalized block that a can trust, the checkpoint.
  const late = new StakeWorld(['a', 'b', 'c', 'd'], {
    nodes: ['a'],
    signatures,
    rules: { absenceMax: 6 },
    slot: others.slot,
  })
  const a = late.node('a')

  // a trusts the checkpoint, but does not have its block yet.
  late.ask('a', (node) => expect(node.trust(stateOfB.finalized)).toBe(true))
  late.pass(32)

  // `produced` is the slot of a's latest block.
  expect(a.state).toMatchObject({ signed: [], produced: 0, applied: [] })

  // Once the chain has arrived, it takes part.
  const blocks = stateOfB.applied.map(({ id }) => present(stateOfB.tree.entries[id], 'the tree has the chain').block)
  const wanted = present(blocks.at(-1), 'the others have made blocks').id
  late.ask('a', (node) => node.receive({ type: 'blocks', blocks, wanted }, 'b'))
  late.pass(32)
  expect(a.state.signed.length).toBeGreaterThan(0)
  expect(a.state.produced).toBeGreaterThan(0)
})
