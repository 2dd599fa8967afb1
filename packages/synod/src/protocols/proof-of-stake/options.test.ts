import { expect, test } from 'vitest'
import { StakeWorld } from '../../lab/proof-of-stake/stake-world.ts'

function worldWith(stakes: Record<string, number>): StakeWorld {
  return new StakeWorld(Object.keys(stakes), { rules: { genesis: { time: 0, balances: {}, stakes } } })
}

test('a chain runs with the largest total stake, and draws each validator', () => {
  const world = worldWith({ a: 2 ** 52, b: 2 ** 52 - 1 })

  const slots = 16
  world.pass(slots)

  // Each slot's producer is drawn by stake. `produced` is the last slot in which a node has produced a block.
  expect(world.node('a').state.produced).toBeGreaterThan(0)
  expect(world.node('b').state.produced).toBeGreaterThan(0)
  expect(world.node('a').state.decided).not.toEqual([])
})

test('stakes that cannot be drawn from are refused', () => {
  expect(() => worldWith({ a: 2 ** 52, b: 2 ** 52 })).toThrow('`genesis.stakes` must total at most 9007199254740991')
  expect(() => worldWith({ a: 1, b: -1 })).toThrow('the stake of "b"')
  expect(() => worldWith({ a: Number.NaN })).toThrow('the stake of "a"')
})
