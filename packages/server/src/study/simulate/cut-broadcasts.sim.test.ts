import { present } from 'synod/internal/core'
import { readArtefact, writeArtefact, type Subject } from 'synod/internal/simulator'
import { expect, test } from 'vitest'
import { describeFloodSet } from '../../../test/fixtures/study/flood-set.ts'
import { checkPlan } from './files/plan-shape.ts'
import { userProtocolOf, type Protocol } from './protocols.ts'
import { runSeed } from './run-seed.ts'
import { usualSeeds } from './seed-range.ts'
import type { Result } from './tasks.ts'

// FloodSet needs one round more than there are crashes, but only because a crash can cut a broadcast short.

function floodSet(options: Parameters<typeof describeFloodSet>[0]): Protocol {
  const subject: object = describeFloodSet(options)
  return userProtocolOf(subject as Subject, 'flood-set.ts')
}

function firstFailure(protocol: Protocol, seeds: number): Result | undefined {
  for (let seed = 1; seed <= seeds; seed++) {
    const result = runSeed(protocol, seed, {}, { withTimeline: false, beat: () => undefined })
    if (result.violation !== undefined) return result
  }
  return undefined
}

test.each([1, 2])(
  'the default seeds find that %i crashes need a further round, and the replay file repeats it',
  (f) => {
    const description = { sizes: [f + 2], quorum: (nodes: number) => nodes - f }
    const protocol = floodSet({ ...description, rounds: f })

    const failure = present(firstFailure(protocol, usualSeeds), 'a seed fails')
    const shrunk = present(protocol.shrink(failure.plan, 'agreement', {}), 'it violates agreement')
    const { violation, trace } = shrunk.outcome
    const { plan } = readArtefact(writeArtefact({ plan: shrunk.plan, violation, trace: trace.hash }))

    checkPlan('plan', plan, protocol)
    expect(plan.faults.map(({ type }) => type)).toEqual(Array.from({ length: f }, () => 'crash'))
    expect(protocol.run(plan).trace.hash).toBe(trace.hash)
    // The file has no fault that the protocol excludes, so it passes once the mistake is fixed.
    expect(floodSet({ ...description, rounds: f + 1 }).run(plan).violation).toBeUndefined()
  },
)

// A formula such as `n - (n - 1) / 2` gives a fraction.
test.each([3, 2.5])('no more nodes crash in a broadcast than the quorum can spare, if it is %d of 4', (quorum) => {
  const protocol = floodSet({ rounds: 2, sizes: [4], quorum: () => quorum })

  expect(firstFailure(protocol, 20)).toBeUndefined()
})

test('no node crashes unless the description allows it', () => {
  expect(firstFailure(floodSet({ rounds: 1, faults: [] }), 5)).toBeUndefined()
})
