import { expect, test } from 'vitest'
import { delegatedProofOfStakeBlocks } from '../../protocols/delegated-proof-of-stake/index.ts'
import { ProducerWorld } from './producer-world.ts'

// A producer of delegated proof of stake stores each block before it sends it, and so keeps its promises after a
// restart. A block is also a vote, which confirms its branch from the height `confirmsFrom` on. A producer must never
// confirm a height twice.
//
// The producers take turns: b has slot 1, c slot 2, d slot 3, a slot 4, and so on. `world.pass(n)` runs n slots, and
// delivers all messages. With `disks: 'by hand'`, nothing is durable until `world.sync`. In a node's state, `applied`
// is its current chain, `decided` the irreversible part, and `produced` has its own last block and greatest height.

const four = ['a', 'b', 'c', 'd']
const slotMs = 3000

test('pitfall N20: a block is sent only after its confirmed heights are durable', () => {
  const world = new ProducerWorld(four, { disks: 'by hand' })
  const blocksInFlight = (): number => world.underWay.filter(({ message }) => message.type === 'blocks').length

  // Slot 1 begins, and b's timer `turn` makes it produce a block.
  world.now += slotMs
  world.fire('b', 'turn')
  expect(world.node('b').state.produced.height).toBe(1)
  expect(blocksInFlight()).toBe(0)

  world.sync('b')
  expect(blocksInFlight()).toBe(1)
})

test('pitfall N20: a producer that restarts on another branch confirms no height twice', () => {
  const world = new ProducerWorld(four)
  world.pass(8)

  // Alone, a builds a branch that loses. After its restart, it produces blocks on the others' branch.
  world.partition(['a'], ['b', 'c', 'd'])
  world.pass(8)
  const entriesBeforeCrash = { ...world.node('a').state.tree.entries }
  world.crash('a')
  world.heal()
  world.start('a')
  world.pass(16)

  // Each of a's blocks, on either branch, confirms the heights from `confirmsFrom` up to its own.
  const { state } = world.node('a')
  const confirmed: number[] = []
  for (const { block, height } of Object.values({ ...entriesBeforeCrash, ...state.tree.entries })) {
    if (block.producer !== 'a') continue
    for (let each = block.confirmsFrom; each <= height; each++) confirmed.push(each)
  }

  // No height occurs twice, and the chain has kept growing.
  expect(confirmed).toEqual([...new Set(confirmed)])
  expect(state.decided.length).toBeGreaterThan(16)
})

// With a slow disk, a producer can build a sibling of its previous block. If a restart lost either block, it could make
// a different chain irreversible than its peers.
test('pitfall N20: a restarted producer has every block that it sent', () => {
  const world = new ProducerWorld(four, { disks: 'by hand' })

  // b produces in its slots 1 and 5, and syncs only afterward.
  for (const slots of [1, 4]) {
    world.now += slots * slotMs
    world.fire('b', 'turn')
  }
  world.sync('b')
  expect(world.underWay.filter(({ message }) => message.type === 'blocks')).toHaveLength(2)

  world.crash('b')
  world.start('b')
  const { tree } = world.node('b').state
  // Slot 0 has the genesis block.
  expect(Object.values(tree.entries).map(({ block }) => block.slot)).toEqual([0, 1, 5])
})

test('a producer that has no record of its own blocks signs valid ones, and can restart', () => {
  const world = new ProducerWorld(four)
  world.pass(6)

  // Imitate a replaced disk: a has got its block of slot 4 back from its peers, but not its record of having produced
  // it. If a relied on that record alone, its next block would confirm the same heights again, and be invalid.
  const { state } = world.node('a')
  state.produced = { ...state.produced, height: 0 }
  // Slot 8 is a's turn. All nodes accept its block.
  world.pass(2)
  expect(world.nodes.map((node) => node.state.applied.length)).toEqual([8, 8, 8, 8])

  world.crash('a')
  world.start('a')
  expect(world.node('a').state.applied).toHaveLength(8)
})

test('an invalid block that a producer has recorded stays out of the tree after a restart', () => {
  const world = new ProducerWorld(four)
  world.pass(7)

  // A producer records its block before it validates it. Put such a record for slot 8 on a's disk. The block is
  // invalid, because it confirms from height 1, and a's block of slot 4 has already confirmed those heights.
  const { state, chain } = world.node('a')
  const empty = { payments: [], choices: [], equivocations: [] }
  const content = { parent: chain.head, producer: 'a', slot: 8, confirmsFrom: 1, ...empty }
  const block = delegatedProofOfStakeBlocks.sign(state.ledger.chain, content, world.signatures.port('a'))
  world.ask('a', ({ env }) => env.persist({ type: 'produced', block }))

  world.crash('a')
  world.start('a')
  const restarted = world.node('a')
  expect(restarted.chain.tree.get(block.id)).toBeUndefined()
  expect(restarted.state.produced.block.slot).toBe(8)

  // a does not sign a second block for slot 8, so five more slots add four blocks to the first seven.
  world.pass(5)
  expect(world.node('b').state.applied).toHaveLength(11)
})
