import { describe, expect, test } from 'vitest'
import { checkPlan } from './plan-shape.ts'
import { protocolNamed, protocols } from './protocols.ts'
import { planOf, scenarioOf } from './scenario.ts'

// A plan lists the nodes, faults and requests of one run, and is drawn from a seed. The file of `synod simulate
// --scenario` fixes parts of it. Goal: those parts are the same for every seed, the rest is random, and errors are
// reported with their path. A fault begins `at` a time and lasts `for` a duration. `errands` are admin operations.

const raft = protocolNamed('raft')

/** Validates a scenario for Raft, as if it came from the file s.json. */
const read = (scenario: unknown) => scenarioOf('s.json', scenario, raft)

/** The plan of a seed in a scenario for Raft. */
const plan = (seed: number, scenario: unknown) => planOf(raft, seed, read(scenario))

describe('a scenario', () => {
  test('that is empty changes no plan', () => {
    expect(plan(5, {})).toEqual(raft.draw(5, {}))
  })

  test('fixes nodes, duration and load, while the rest varies by seed', () => {
    const scenario = { nodes: 4, duration: 60_000, load: 10 }

    const first = plan(1, scenario)
    const second = plan(2, scenario)

    expect(first.nodes).toEqual(['a', 'b', 'c', 'd'])
    expect(first.duration).toBe(60_000)
    // Ten operations per second for a minute are about 600.
    expect(first.operations.length).toBeGreaterThan(450)
    expect(first.operations.length).toBeLessThan(750)
    expect(second.nodes).toEqual(first.nodes)
    expect(second.faults).not.toEqual(first.faults)
  })

  test('leaves out some fault types, or all of them', () => {
    const types = (without: unknown): string[] =>
      [1, 2, 3, 4, 5].flatMap((seed) => plan(seed, { without }).faults.map(({ type }) => type))

    expect(types([])).toContain('partition')
    expect(types(['partition'])).not.toContain('partition')
    expect(types(['partition'])).toContain('crash')
    expect(types('all')).toEqual([])
  })

  test('injects exactly its own faults, in time order', () => {
    const crash = { type: 'crash', at: 900, for: 100, node: 'b' }
    const cut = { type: 'partition', shape: 'mute', at: 100, for: 50, links: ['a>b'] }

    expect(plan(3, { nodes: 2, faults: [crash, cut] }).faults).toEqual([cut, crash])
  })

  test('lasts until its last fault ends, unless it sets a duration', () => {
    const crash = { type: 'crash', at: 500_000, for: 100, node: 'b' }

    expect(plan(3, { nodes: 2, faults: [crash] }).duration).toBe(500_100)
    expect(plan(3, { nodes: 2, duration: 500_001, faults: [crash] }).duration).toBe(500_001)
  })

  test('overrides the generated settings', () => {
    const drawn = plan(3, {}).settings as { raft: object; member: object }
    const settings = { raft: { preVote: false }, member: { snapshots: { entries: 7 } } }

    const merged = plan(3, { settings }).settings

    expect(merged).toMatchObject(settings)
    expect(merged).toMatchObject({ raft: drawn.raft })
    expect(merged).not.toEqual(drawn)
  })
})

test.each(protocols)('each plan that $name draws can be replayed', (protocol) => {
  for (let seed = 1; seed <= 100; seed++) {
    const drawn = protocol.draw(seed, { duration: 1000 })
    expect(() => checkPlan('plan', drawn, protocol)).not.toThrow()
  }
})

test('admin operations can be left out like faults', () => {
  const adminOperationCount = (without?: string): number => {
    const scenario = without === undefined ? {} : { without: [without] }
    return [1, 2, 3, 4, 5, 6].flatMap((seed) => plan(seed, scenario).errands).length
  }

  expect(adminOperationCount()).toBeGreaterThan(10)
  expect(adminOperationCount('crash')).toBe(adminOperationCount())
  expect(adminOperationCount('errands')).toBe(0)
})

describe('an invalid scenario is reported with the path of the error', () => {
  const period = { at: 0, for: 10 }
  /** A scenario in which a valid fault is followed by this one. */
  const fault = (second: object) => ({ nodes: 3, faults: [{ type: 'crash', ...period, node: 'a' }, second] })

  const wrong: [string, unknown, string][] = [
    ['a list', [], 's.json: expected an object, not []'],
    ['an unknown field', { node: 3 }, 's.json.node is unknown: the valid fields are nodes, duration'],
    ['a field that every object inherits', { constructor: 3 }, 's.json.constructor is unknown'],
    ['a fractional node count', { nodes: 2.5 }, 's.json.nodes: expected an integer from 1 to 26, not 2.5'],
    [
      'a duration that is not a number',
      { duration: '1 s' },
      's.json.duration: expected a number from 1 to 86400000, not "1 s"',
    ],
    ['an unknown fault type to leave out', { without: ['quake'] }, 's.json.without[0]: expected one of partition, '],
    ['faults without nodes', { faults: [] }, 's.json: expected "nodes" together with "faults"'],
    ['both faults and without', { nodes: 3, faults: [], without: [] }, 's.json: expected either "without"'],
    ['a fault without a type', fault({ at: 0 }), 's.json.faults[1].type is missing'],
    ['an unknown fault', fault({ type: 'quake' }), 's.json.faults[1].type: expected one of partition, '],
    ['a fault with a missing field', fault({ type: 'stall', node: 'a', at: 0 }), 's.json.faults[1].for is missing'],
    [
      'a fault with an extra field',
      fault({ type: 'stall', ...period, node: 'a', share: 1 }),
      's.json.faults[1].share is unknown: the valid fields are type, at, for, node',
    ],
    [
      'an unknown node',
      fault({ type: 'wipe', ...period, node: 'd' }),
      's.json.faults[1].node: expected one of a, b, c, not "d"',
    ],
    [
      'an unknown link',
      fault({ type: 'reordering', ...period, links: ['a>b', 'a>a'] }),
      's.json.faults[1].links[1]: expected one of a>b, ',
    ],
    [
      'a fault after the end',
      { ...fault({ type: 'jump', at: 50, node: 'a', by: 1 }), duration: 50 },
      's.json.faults[1]: expected a fault that begins before 50 ms',
    ],
    [
      'no link',
      fault({ type: 'reordering', ...period, links: [] }),
      's.json.faults[1].links: expected at least one link',
    ],
    [
      'a share above 1',
      fault({ type: 'loss', ...period, links: ['a>b'], share: 2 }),
      's.json.faults[1].share: expected a number from 0 to 1, not 2',
    ],
    [
      'a distribution with an unknown field',
      fault({ type: 'latency', ...period, links: ['a>b'], latency: { kind: 'uniform', min: 1, mean: 2 } }),
      's.json.faults[1].latency.mean is unknown: the valid fields are kind, min, max',
    ],
    [
      'a blackout that exempts an unknown node',
      fault({ type: 'blackout', ...period, except: ['z'] }),
      's.json.faults[1].except[0]: expected one of a, b, c',
    ],
    [
      'an unknown setting',
      { settings: { raft: { preVotes: true } } },
      's.json.settings.raft.preVotes is unknown: the valid fields are electionTimeoutMin',
    ],
    [
      'a setting of the wrong type',
      { settings: { raft: { preVote: 1 } } },
      's.json.settings.raft.preVote: expected a boolean, not 1',
    ],
  ]

  test.each(wrong)('%s', (_, scenario, message) => {
    expect(() => read(scenario)).toThrow(message)
  })
})
