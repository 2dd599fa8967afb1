import { describe, expect, test } from 'vitest'
import { ActorSpace, search, type System } from '../../explorer/index.ts'
import {
  defaultRaftOptions,
  Raft,
  type Durable,
  type Message,
  type RaftEnvironment,
} from '../../protocols/raft/index.ts'
import { beginnings } from './raft-beginnings.ts'
import { plainRaft, type RaftBounds } from './raft-bounds.ts'
import { raftModel } from './raft-model.ts'
import type { AsksReads, EnginePast } from '../log-engine/model/engine-past.ts'
import {
  expectSoundPruning,
  explore,
  firstViolation,
  pathLengths,
  sendingAhead,
} from '../../../test/fixtures/log-engine/model-checks.ts'

// @module-tag slow
// Its quicker twin is test/explorer/state-counts.sim.test.ts.

// Goal: within small bounds, no order of events violates a Raft property, and an injected bug yields a shortest
// counterexample. Method: model-check the production class, and then variants that each omit one rule.

type Env = RaftEnvironment & AsksReads
type Model = System<Raft, Env, EnginePast>

/**
 * The bounds from which each test starts. The numbers limit how often something may happen in a run: `elections` counts
 * the election timeouts of all servers, and `rounds` each leader's rounds of heartbeats. With `lateDisk`, which some
 * tests set, a sync is an event of its own, which the search can delay.
 */
const small: RaftBounds = { ...plainRaft, servers: 3, terms: 1, rounds: 1, elections: 3, proposals: 0 }

// The values of the bound `change`, which selects a membership change.
const removeLastServer = 1
const removeFirstServer = 2

/** Each instance covers a different part of the protocol. */
const instances: readonly Partial<RaftBounds>[] = [
  { servers: 2, rounds: 2, elections: 2, preVote: true, checkQuorum: true },
  { servers: 2, rounds: 2, elections: 2, reads: 1 },
  { elections: 2, crashes: 1 },
  { servers: 2, elections: 1, proposals: 1, change: removeLastServer, snapshots: 1 },
  { elections: 1, change: removeFirstServer },
  { elections: 1, lateDisk: true },
  { servers: 2, terms: 2, elections: 2, crashes: 1, lateDisk: true },
  { elections: 1, duplicates: 1 },
]

const modelOf = (bounds: Partial<RaftBounds>): Model => raftModel({ ...small, ...bounds })

describe('an exhaustive search', () => {
  test.each(instances)('finds no violation, and prunes only irrelevant messages: %j', (bounds) => {
    // This searches twice, with and without the messages that can no longer have an effect, and compares the results.
    const { pruned, full } = expectSoundPruning(modelOf(bounds))

    // The findings also list the coverage goals that were reached. These two show that the bounds are not too tight.
    expect(pruned.findings.map(({ property }) => property)).toEqual(
      expect.arrayContaining(['a leader', 'an entry is decided']),
    )
    expect(pruned.states).toBeLessThan(full.states)
  })
})

// A prefix is a scripted run after which the search starts. `beginnings` lists them, and the bound `begin` selects one,
// counting from 1. Those after the ninth need their own bounds, and are covered by the rows of verify/state-counts.md.
const prefixes = beginnings.slice(0, 9).map(({ what }, i) => ({ what, begin: i + 1 }))
const prefixWithDelayedSyncs = 5
const prefixWithFiveServers = 6

test.each(prefixes)('each predefined prefix can be replayed, and violates no property: $what', ({ begin }) => {
  // These bounds are wide enough for every prefix, so the search is limited by its number of states instead.
  const roomy = { terms: 4, rounds: 4, elections: 6, proposals: 1, change: removeFirstServer, snapshots: 2 }
  const servers = begin === prefixWithFiveServers ? 5 : 3
  const lateDisk = begin === prefixWithDelayedSyncs
  const space = new ActorSpace(modelOf({ ...roomy, begin, servers, lateDisk }))

  const report = search(space, { maxStates: 1000 })

  expect(firstViolation(report)).toBe(undefined)
  // The search tells the user that it began with a prefix.
  expect(space.leftOut().join()).toContain('runs that begin otherwise than: ')
})

test('entries committed before a removal are checked against the previous membership', () => {
  const space = new ActorSpace(modelOf({ elections: 1, proposals: 1, change: removeLastServer }))

  // Such a state is many steps away. A depth-first search reaches one within a hundred states.
  const report = search(space, { order: 'depth', maxStates: 2000 })

  expect(firstViolation(report)).toBe(undefined)
})

test('symmetry reduction gives the same findings with fewer states', () => {
  const bounds = { elections: 2 }

  // `symmetric` merges the states that differ only in the servers' names. Three names have six permutations.
  const all = explore(modelOf(bounds))
  const reduced = explore(modelOf({ ...bounds, symmetric: true }))

  expect(reduced.states).toBeLessThan(all.states / 5)
  expect(reduced.depth).toBe(all.depth)
  expect(pathLengths(reduced)).toEqual(pathLengths(all))
})

/** Overrides for a model, so that messages of this type are sent without waiting for the disk. */
const ahead = (type: Message['type']): Partial<Model> => sendingAhead(modelOf({}), type)

/** Forgets its vote when it restarts. */
class Forgetful extends Raft {
  override restore(record: Durable): void {
    super.restore(record)
    this.state.votedFor = undefined
  }
}

interface OmittedRule {
  readonly what: string
  readonly bounds: Partial<RaftBounds>
  /** The parts of the model to replace. */
  readonly bug: Partial<Model>
  /** The property that must be violated, and the length of the shortest path to that. */
  readonly property: string
  readonly steps: number
}

describe('omitting a rule yields a shortest counterexample', () => {
  test.each<OmittedRule>([
    {
      what: 'a restart forgets the vote',
      bounds: { crashes: 1, elections: 2 },
      bug: { make: (env) => new Forgetful(env, { ...defaultRaftOptions, preVote: false, checkQuorum: false }) },
      property: 'election safety, state machine safety',
      steps: 10,
    },
    {
      what: 'an acknowledgement is sent before its entry is durable',
      bounds: { elections: 1, lateDisk: true },
      bug: ahead('appended'),
      property: 'durable quorum',
      steps: 9,
    },
    {
      what: 'a vote is sent before it is durable (pitfall A1)',
      bounds: { crashes: 1, elections: 2, lateDisk: true },
      bug: ahead('vote'),
      property: 'election safety, state machine safety',
      steps: 12,
    },
  ])('$what', ({ bounds, bug, property, steps }) => {
    // The search stops at the first violation, so leave out the other properties, which the bug may violate sooner.
    const model = modelOf(bounds)
    const properties = model.properties?.filter(({ name }) => name === property) ?? []

    const finding = firstViolation(explore({ ...model, ...bug, properties }))

    expect(finding?.property).toBe(property)
    expect(finding?.path.map(({ event }) => event)).toHaveLength(steps)
  })
})
