import { expect, test } from 'vitest'
import { leakApart, rewritePast, voteOnBothSides } from './attacks.ts'
import { balance } from './balancing.ts'

// Goal: each attack succeeds without its defense, and fails with it. The inactivity leak has no defense. Method: run
// production nodes slot by slot, as `synod chain attack` does.

test('pitfall N18: voting on both forks is free without slashing, and costs the whole stake with it', () => {
  expect(voteOnBothSides({ slashing: false })).toEqual({ splitsFinality: true, kept: 1 })
  expect(voteOnBothSides({ slashing: true })).toEqual({ splitsFinality: true, kept: 0 })
})

test('pitfall N17: a long-range attack deceives a new node, unless it requires a checkpoint', () => {
  expect(rewritePast({ checkpoint: false })).toBe(true)
  expect(rewritePast({ checkpoint: true })).toBe(false)
})

test('pitfall N9: a balancing attack with an eighth of the votes succeeds only without proposer boost', () => {
  expect(balance({ boost: 0, slotsMax: 64 })).toBe(undefined)
  expect(balance({ boost: 0.4, slotsMax: 64 })).toBe(1)
})

test('pitfall N15: the inactivity leak lets both sides of a partition finalize without a slashable vote', () => {
  const { epochs, punished } = leakApart(30)
  expect(epochs).toBeGreaterThan(5)
  expect(punished).toEqual([])
})
