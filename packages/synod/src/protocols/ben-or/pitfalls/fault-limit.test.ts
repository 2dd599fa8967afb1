import { expect, test } from 'vitest'
import { benOrWorld } from '../../../lab/ben-or/ben-or-world.ts'

// Ben-Or's algorithm is safe only with at most f faulty nodes, and only if the group is large enough for that f.
//
// `benOrWorld(n, options)` creates the nodes p1 to pn. `propose(value)` gives a node its input. The node then sends
// two votes, a `report` and a `proposal`, and waits for n − f of each.

test('more than f Byzantine nodes can violate agreement', () => {
  const world = benOrWorld(6, { f: 1, faults: 'byzantine' })
  const sides = [
    { nodes: ['p1', 'p3'], value: 0, opponent: 'p2', opposite: 1 },
    { nodes: ['p2', 'p4'], value: 1, opponent: 'p1', opposite: 0 },
  ] as const
  for (const { nodes, value } of sides) for (const id of nodes) world.ask(id, (benOr) => benOr.propose(value))

  // Two nodes are Byzantine, although f is 1: p5 and p6 vote with each side. So each honest node gets four votes for
  // its own value, and its fifth vote comes from an opponent. Four are enough to propose and to decide, which both take
  // more than (n + f) / 2 = 3.5 equal votes. `world.ask` calls a method of one node.
  for (const type of ['report', 'proposal'] as const) {
    for (const { nodes, value, opponent, opposite } of sides) {
      for (const to of nodes) {
        for (const from of [...nodes, 'p5', 'p6'])
          world.ask(to, (benOr) => benOr.receive({ type, round: 1, value }, from))
        world.ask(to, (benOr) => benOr.receive({ type, round: 1, value: opposite }, opponent))
      }
    }
  }

  // A decision's checksum identifies its value. The four honest nodes have decided two different ones.
  const decisions = world.decided.map(({ command }) => command?.checksum)
  expect(decisions).toHaveLength(4)
  expect(new Set(decisions).size).toBe(2)
})

test('a configuration with too few nodes for f is rejected', () => {
  expect(() => benOrWorld(4, { f: 2 })).toThrow('n > 2f')
  expect(() => benOrWorld(5, { f: 1, faults: 'byzantine' })).toThrow('n > 5f')
})
