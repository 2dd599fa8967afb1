import { describe, expect, test } from 'vitest'
import { checkPlan } from './plan-shape.ts'
import { protocolNamed, protocols } from '../protocols.ts'
import { planOf, scenarioOf } from './scenario.ts'

// A plan lists the nodes, faults and requests of one run, and is drawn from a seed. The file of `synod simulate
// --scenario` fixes parts of it: those are the same for every seed, and the rest is random. A fault begins `at` a time
// and lasts `for` a duration.

const raft = protocolNamed('raft')

/** The plan of a seed in a scenario for Raft. */
const plan = (seed: number, scenario: unknown) => planOf(raft, seed, scenarioOf('s.json', scenario, raft))

describe('a scenario', () => {
  test('that is empty changes no plan', () => {
    expect(plan(5, {})).toEqual(raft.draw(5, { withContests: true }))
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

test.each(protocols)('each plan that $name draws passes the validation of replay files', (protocol) => {
  for (let seed = 1; seed <= 25; seed++) {
    const drawn = protocol.draw(seed, { duration: 1000 })
    expect(() => checkPlan('plan', drawn, protocol)).not.toThrow()
  }
})

test('admin operations can be left out like faults', () => {
  // Plans and scenarios call admin operations `errands`.
  const adminOperationCount = (scenario: object): number =>
    [1, 2, 3, 4, 5, 6].flatMap((seed) => plan(seed, scenario).errands).length
  // Without any scenario, some seeds get a theme with admin operations of its own.
  const usualCount = adminOperationCount({ without: [] })

  expect(usualCount).toBeGreaterThan(10)
  expect(adminOperationCount({ without: ['crash'] })).toBe(usualCount)
  expect(adminOperationCount({ without: ['errands'] })).toBe(0)
})
