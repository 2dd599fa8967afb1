import { describe, expect, test } from 'vitest'
import type { System } from '../../explorer/index.ts'
import {
  defaultMultiPaxosOptions,
  MultiPaxos,
  type Durable,
  type Message,
  type MultiPaxosEnvironment,
} from '../../protocols/multi-paxos/index.ts'
import type { EnginePast } from '../log-engine/model/engine-past.ts'
import { multiPaxosModel, type MultiPaxosBounds } from './multi-paxos-model.ts'
import {
  expectSoundPruning,
  explore,
  firstViolation,
  sendingAhead,
} from '../../../test/fixtures/log-engine/model-checks.ts'

// @module-tag slow
// Its quicker twin is test/explorer/state-counts.sim.test.ts.

// Goal: within small bounds, no order of events violates a Multi-Paxos property, and an injected bug yields a shortest
// counterexample. Method: model-check the production class, and then variants that each omit one rule.

type Model = System<MultiPaxos, MultiPaxosEnvironment, EnginePast>

/**
 * The bounds from which each test starts. Most numbers limit how often something happens in one run. The others are:
 *
 * - `ballots`: the highest ballot that a server may start.
 * - `rounds`: the rounds of heartbeats for each leader.
 * - `alpha`: the number of slots that may be open at once.
 * - `canvass`: whether a candidate first asks for support, as in Raft's Pre-Vote.
 * - `lateDisk`: whether a sync completes in a step of its own.
 */
const small: MultiPaxosBounds = {
  servers: 3,
  ballots: 1,
  rounds: 0,
  alpha: 2,
  elections: 1,
  proposals: 0,
  transfers: 0,
  crashes: 0,
  duplicates: 0,
  canvass: false,
  checkQuorum: false,
  lateDisk: false,
}

/**
 * The search _prunes_ irrelevant messages, which can no longer have an effect. That usually leaves fewer states to
 * visit, but not within these bounds.
 */
const withoutSavings: readonly Partial<MultiPaxosBounds>[] = [
  { ballots: 2, transfers: 1 },
  { servers: 2, rounds: 2, proposals: 1 },
]

/** Each instance covers a different part of the protocol. */
const instances: readonly Partial<MultiPaxosBounds>[] = [
  ...withoutSavings,
  { canvass: true },
  { servers: 2, ballots: 2, elections: 2, rounds: 1, canvass: true, checkQuorum: true },
  { elections: 2, crashes: 1 },
  { crashes: 1, lateDisk: true },
  { duplicates: 1 },
  { servers: 2, ballots: 2, elections: 2, crashes: 1, lateDisk: true },
]

const modelOf = (bounds: Partial<MultiPaxosBounds>): Model => multiPaxosModel({ ...small, ...bounds })

describe('an exhaustive search', () => {
  test.each(instances)('finds no violation, and prunes only irrelevant messages: %j', (bounds) => {
    // This searches twice, with and without pruning, and compares the results.
    const { pruned, full } = expectSoundPruning(modelOf(bounds))

    // `findings` also lists the desirable states that the search has reached. They show that it was not trivial.
    expect(pruned.findings.map(({ property }) => property)).toEqual(
      expect.arrayContaining(['a leader', 'a slot is decided']),
    )
    const statesMax = withoutSavings.includes(bounds) ? full.states : full.states - 1
    expect(pruned.states).toBeLessThanOrEqual(statesMax)
  })

  test('reaches a second ballot that proposes the value of the first again', () => {
    const { findings } = explore(modelOf({ servers: 2, ballots: 2, elections: 2, proposals: 1 }))

    expect(findings.map(({ property }) => property)).toEqual(
      expect.arrayContaining([
        'leaders of two ballots',
        'what an older ballot proposed is proposed again',
        'a later slot is accepted first',
        'a command is decided',
      ]),
    )
  })
})

/** A change to the model: messages of this type are sent without waiting for the disk. */
const ahead = (type: Message['type']): Partial<Model> => sendingAhead(modelOf({}), type)

/** Forgets the promised ballot, which is in the `hard` record, when it restarts. */
class Forgetful extends MultiPaxos {
  override restore(record: Durable): void {
    if (record.type !== 'hard') super.restore(record)
  }
}

describe('omitting a rule yields a shortest counterexample', () => {
  test.each<{
    what: string
    bounds: Partial<MultiPaxosBounds>
    change: Partial<Model>
    /** The property that must be violated, and the length of the shortest path to that. */
    property: string
    steps: number
  }>([
    {
      what: 'a restart forgets the promised ballot (pitfall C4)',
      bounds: { crashes: 1 },
      change: { make: (env) => new Forgetful(env, { ...defaultMultiPaxosOptions, alpha: 2 }) },
      property: 'promised by a quorum',
      steps: 7,
    },
    {
      what: 'a promise is sent before it is durable (pitfall C1)',
      bounds: { lateDisk: true },
      change: ahead('promise'),
      property: 'promised by a quorum',
      steps: 5,
    },
    {
      what: 'an acceptance is sent before it is durable (pitfall C1)',
      bounds: { lateDisk: true },
      change: ahead('accepted'),
      property: 'durable quorum',
      steps: 9,
    },
  ])('$what', ({ bounds, change, property, steps }) => {
    const finding = firstViolation(explore({ ...modelOf(bounds), ...change }))

    expect(finding?.property).toBe(property)
    expect(finding?.path.map(({ event }) => event)).toHaveLength(steps)
  })
})
