import { expect, test } from 'vitest'
import { leakApart, rewritePast, voteOnBothSides } from './attacks.ts'
import { balance } from './balancing.ts'

// Goal: each attack succeeds without its defense, and fails with it. The inactivity leak has no defense. Method: run
// production nodes slot by slot, as `synod chain attack` does.

test('pitfall N18: voting on both forks is free without slashing, and costs the whole stake with it', () => {
  // The attackers make two conflicting blocks final either way. `kept` is the fraction of their stake that they keep.
  expect(voteOnBothSides({ slashing: false })).toEqual({ splitsFinality: true, kept: 1 })
  expect(voteOnBothSides({ slashing: true })).toEqual({ splitsFinality: true, kept: 0 })
})

test('pitfall N17: a long-range attack deceives a new node, unless it requires a checkpoint', () => {
  const isDeceivedWithoutCheckpoint = rewritePast({ checkpoint: false })
  const isDeceivedWithCheckpoint = rewritePast({ checkpoint: true })

  expect(isDeceivedWithoutCheckpoint).toBe(true)
  expect(isDeceivedWithCheckpoint).toBe(false)
})

test('pitfall N9: a balancing attack with an eighth of the votes succeeds only without proposer boost', () => {
  // `balance` returns the number of slots until the honest validators agree on a branch, or undefined if they still
  // disagree after `slotsMax`. The boost is the extra weight of a timely block, as a fraction of one slot's votes.
  expect(balance({ boost: 0, slotsMax: 64 })).toBe(undefined)
  expect(balance({ boost: 0.4, slotsMax: 64 })).toBe(1)
})

test('pitfall N15: the inactivity leak lets both sides of a partition finalize without a slashable vote', () => {
  // Each side slowly takes stake from the validators that it cannot reach. A larger quotient slows that leak.
  const leakQuotient = 30

  const { epochs: epochsUntilConflictingFinality, punished } = leakApart(leakQuotient)

  expect(epochsUntilConflictingFinality).toBeGreaterThan(5)
  expect(punished).toEqual([])
})
