import { expect, test } from 'vitest'
import { StakeWorld } from '../../lab/proof-of-stake/stake-world.ts'

// Each slot's producer is drawn at random, weighted by stake. The stakes may total at most 2 ** 53 - 1, which is
// JavaScript's largest safe integer.

/** A simulated chain with one validator for each of these stakes. `pass(n)` runs it for n slots. */
function worldWith(stakes: Record<string, number>): StakeWorld {
  return new StakeWorld(Object.keys(stakes), { rules: { genesis: { time: 0, balances: {}, stakes } } })
}

test('a chain runs with the largest total stake, and draws each validator', () => {
  const world = worldWith({ a: 2 ** 52, b: 2 ** 52 - 1 })

  const slots = 16
  world.pass(slots)

  // `produced` is the last slot in which a node has produced a block, and `decided` lists its final blocks.
  expect(world.node('a').state.produced).toBeGreaterThan(0)
  expect(world.node('b').state.produced).toBeGreaterThan(0)
  expect(world.node('a').state.decided).not.toEqual([])
})

test('stakes that cannot be drawn from are refused', () => {
  expect(() => worldWith({ a: 2 ** 52, b: 2 ** 52 })).toThrow('`genesis.stakes` must total at most 9007199254740991')
  expect(() => worldWith({ a: 1, b: -1 })).toThrow('the stake of "b"')
  expect(() => worldWith({ a: Number.NaN })).toThrow('the stake of "a"')
})
