import { expect, test } from 'vitest'
import { drawPlan, simulate } from '../../simulator/index.ts'
import { proofOfStakeSubject } from './proof-of-stake-subject.ts'
import { rulesFor } from './stake-world.ts'

// Goal: despite network, clock, disk and machine faults, and fewer than a third of Byzantine validators, finalized
// blocks are never reverted, no honest validator is slashable, and finality resumes. Method: random simulator runs.
//
// `drawPlan` draws the script of a run from a seed. A coverage goal is a situation that the runs must have met, so that
// their passing means something.

test('random runs violate no invariant and reach the coverage goals', () => {
  const reached = new Set<string>()
  // Seed 7 has four nodes, and reaches every goal. Seed 2 has two nodes.
  for (const seed of [2, 7]) {
    const plan = drawPlan(proofOfStakeSubject, seed)
    const run = simulate(proofOfStakeSubject, plan)
    expect(run.violation, `seed ${seed}`).toBe(undefined)
    for (const situation of run.reached) reached.add(situation)
  }

  expect([...reached]).toEqual(
    expect.arrayContaining([
      'a payment in a block',
      'a reorganization',
      'no finality for four epochs',
      'a validator lost its stake by its votes',
      'a node needs a trusted checkpoint',
    ]),
  )
})

// While nothing is finalized, validators that seem absent lose stake, which is called a leak. So in a long partition,
// both sides may finalize their own blocks although nobody has misbehaved. The invariant "accountable safety" normally
// blames conflicting finalized blocks on misbehaving validators. It must make an exception for this case.
test('a stake that has leaked to zero is not mistaken for a violation of accountable safety', () => {
  // Start from a plan without any faults. Its timing is replaced below, and one partition is added.
  const seed = 3
  const drawn = drawPlan(proofOfStakeSubject, seed, { nodes: 4, duration: 3000, without: 'all' })
  // With short epochs and a small `leakQuotient`, each half of the partition soon leaks the other half's whole stake.
  const proofOfStake = rulesFor(drawn.nodes, { blockInterval: 100, slotsPerEpoch: 2, leakQuotient: 3, maturity: 0 })
  // All four validators have the same stake, so neither half has the two thirds that finality needs.
  const stakes = Object.fromEntries(drawn.nodes.map((id) => [id, 32e9]))
  const balances = Object.fromEntries(drawn.nodes.map((id) => [id, 100]))
  // The partition separates a and b from c and d.
  const links = ['a>c', 'c>a', 'a>d', 'd>a', 'b>c', 'c>b', 'b>d', 'd>b']

  const { violation } = simulate(proofOfStakeSubject, {
    ...drawn,
    settings: { proofOfStake: { ...proofOfStake, genesis: { time: 1_700_000_022, stakes, balances } } },
    latency: { kind: 'uniform', min: 6, max: 10 },
    diskTime: { kind: 'uniform', min: 0.1, max: 0.3 },
    syncTime: { kind: 'uniform', min: 0.1, max: 0.3 },
    skew: {},
    operations: [],
    faults: [{ type: 'partition', shape: 'halves', at: 190, for: 2100, links }],
    // This skips the liveness check.
    patience: 0,
  })

  expect(violation).toBe(undefined)
})
