import { expect, test } from 'vitest'
import { StakeWorld } from './stake-world.ts'

// Goal: complete proof-of-stake nodes finalize blocks while two thirds of the stake take part, and prune what conflicts
// with them. Method: validators in lockstep. `pass(n)` lets n slots go by, and an epoch has four slots. In a node's
// state, `applied` is its current chain.

test('all agree, and a block is final after two epochs of votes', () => {
  const world = new StakeWorld(['a', 'b', 'c', 'd'])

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
  const world = new StakeWorld(['a', 'b', 'c', 'd'])
  const finalizedEpoch = (id: string): number => world.node(id).state.finalized.epoch

  // Three of the four have more than two thirds of the stake.
  world.partition(['a', 'b', 'c'], ['d'])
  world.pass(24)
  expect(finalizedEpoch('a')).toBeGreaterThan(1)

  // Neither half has two thirds. Earlier votes get three epochs to take effect, and then nothing more becomes final.
  world.partition(['a', 'b'], ['c', 'd'])
  world.pass(12)
  const before = finalizedEpoch('a')
  world.pass(12)
  expect(finalizedEpoch('a')).toBe(before)

  // Six epochs after the partition has healed, all agree again, and finality is well beyond where it stalled.
  world.heal()
  world.pass(24)
  expect(new Set(world.ids.map(finalizedEpoch)).size).toBe(1)
  expect(finalizedEpoch('d')).toBeGreaterThan(before + 4)
})

test('pitfall N14: branches that conflict with a finalized block are pruned', () => {
  const world = new StakeWorld(['a', 'b', 'c', 'd'])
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

  // Five epochs later, finality has passed the fork. `open` lists the blocks that are not final yet: fewer than three
  // epochs' worth are left, and d's branch is gone.
  world.pass(20)
  expect(state.open.length).toBeLessThan(12)
  expect(blocksOffChain()).toBe(0)
})
