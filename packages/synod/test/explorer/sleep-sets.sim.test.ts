import { describe, expect, test } from 'vitest'
import { catalogue, search, searchWithSleepSets, type Explorable, type SearchReport } from '../../src/explorer/index.ts'
import { explorableBenOr } from '../../src/lab/ben-or/ben-or-model.ts'
import { explorableChandraToueg } from '../../src/lab/chandra-toueg/chandra-toueg-model.ts'
import { explorablePaxos } from '../../src/lab/paxos/paxos-model.ts'
import { explorableRaft } from '../../src/lab/raft/explorable-raft.ts'

// @module-tag slow
// Its quicker twin is state-counts.sim.test.ts.

// The model checker visits every state of a protocol. If the events x and y are independent, then "x, y" and "y, x"
// lead to the same state. _Sleep sets_ are a technique to try only one of those orders.
//
// Goal: a search with sleep sets misses nothing. Method: search each model with and without them, with small bounds
// that make events interact: crashes, delayed syncs, random choices, bounded timers and duplicates. Sleep sets can only
// leave states out, so an equal number of states implies the same states. Violations are compared by name.

type Bounds = readonly [name: string, chosen: Readonly<Record<string, number>>]

/** Each row is a model's name, and the bounds that differ from its defaults. A bound of 1 also turns a feature on. */
const bounds: readonly Bounds[] = [
  ['raft', { proposals: 0, elections: 2 }],
  ['raft', { proposals: 0, elections: 1, crashes: 1 }],
  ['raft', { proposals: 0, elections: 1, duplicates: 1 }],
  ['raft', { servers: 2, terms: 2, proposals: 0, crashes: 1 }],
  ['raft', { servers: 2, rounds: 2, proposals: 0, 'pre-vote': 1, 'check-quorum': 1 }],
  ['paxos', { proposers: 1, retries: 0, crashes: 1, 'late-disk': 1 }],
  ['ben-or', { ones: 0 }],
  ['chandra-toueg', { suspicions: 0, rounds: 1, crashes: 1 }],
  ['raft', { proposals: 0, elections: 1, 'late-disk': 1 }],
  ['paxos', { proposers: 1, retries: 0, broadcast: 1 }],
  ['ben-or', { participants: 2, faults: 0, rounds: 2, crashes: 1, 'late-disk': 1 }],
  ['chandra-toueg', { servers: 2, suspicions: 2, rounds: 2 }],
  ['chandra-toueg', { suspicions: 0, proposals: 1, 'late-disk': 1 }],
  ['paxos-register', { clients: 2 }],
  ['abd-register', { clients: 2, servers: 2 }],
  ['abd-register', { clients: 2, servers: 2, ordered: 1 }],
  ['single-copy-register', { clients: 3, servers: 1 }],
  ['single-copy-register', { clients: 2, servers: 2 }],
  ['ping-pong', { 'max-count': 3, lossy: 1 }],
]

const models: readonly Explorable[] = [
  explorableRaft,
  explorablePaxos,
  explorableBenOr,
  explorableChandraToueg,
  ...catalogue,
]

function defaultBoundsOf(model: Explorable): Record<string, number> {
  return Object.fromEntries(model.parameters.map(({ name, fallback }) => [name, fallback]))
}

/** Searches a model completely. `counts` says how many distinct parts of states the search has seen, of each kind. */
function searchModel(
  name: string,
  chosen: Readonly<Record<string, number>>,
  searchFunction: typeof searchWithSleepSets,
): SearchReport & { counts: unknown; propertiesWithFinding: readonly string[] } {
  const model = models.find((candidate) => candidate.name === name)
  if (model === undefined) throw new Error(`there is no model ${name}`)

  const space = model.space({ ...defaultBoundsOf(model), ...chosen })

  const report = searchFunction(space, { stop: 'never' })
  const { 'node states': nodes, messages, histories, situations } = space.statistics()
  const propertiesWithFinding = report.findings.map(({ property }) => property).toSorted()
  return { ...report, counts: { nodes, messages, histories, situations }, propertiesWithFinding }
}

describe('sleep sets reach the same states and violations, and add no transitions', () => {
  test.each(bounds)('%s %j', (name, chosen) => {
    const full = searchModel(name, chosen, search)
    const reduced = searchModel(name, chosen, searchWithSleepSets)

    // `ends` counts the terminal states, and `generated` counts the transitions.
    expect(reduced.states).toBe(full.states)
    expect(reduced.ends).toBe(full.ends)
    expect(reduced.counts).toEqual(full.counts)
    expect(reduced.propertiesWithFinding).toEqual(full.propertiesWithFinding)
    expect(full.complete).toBe(true)
    expect(reduced.complete).toBe(true)
    expect(reduced.generated).toBeLessThanOrEqual(full.generated)
  })

  test('every model that supports them is covered', () => {
    // A model supports sleep sets if it says which of its events are independent.
    const withIndependence = models.filter((model) => model.space(defaultBoundsOf(model)).independence !== undefined)

    expect(new Set(bounds.map(([name]) => name))).toEqual(new Set(withIndependence.map(({ name }) => name)))
  })
})
