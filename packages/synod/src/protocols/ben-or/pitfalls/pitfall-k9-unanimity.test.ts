import { expect, test } from 'vitest'
import { choose, seeded } from '../../../core/index.ts'
import { benOrWorld, type BenOrWorld } from '../../../lab/ben-or/ben-or-world.ts'

// Goal: if all honest nodes start with the same value, they decide in round 1 under any schedule and any tolerated
// faults. Method: random delivery order, with two crashes or one Byzantine node.
//
// `benOrWorld(n, options)` creates the nodes p1 to pn. In each round, a node sends a report and then a proposal, and
// waits for n − f of each. `world.underWay` holds the messages in flight. The `term` of a decision is its round.

const seeds = Array.from({ length: 20 }, (_, i) => i)

/** Delivers one of the messages in flight, chosen at random. */
function deliverAny(world: BenOrWorld, stream: ReturnType<typeof seeded>): void {
  const envelope = world.underWay[choose(stream, world.underWay.length)]
  if (envelope !== undefined) world.deliver(envelope)
}

test.each(seeds)('unanimous nodes decide in round 1 despite two crashes (seed %i)', (seed) => {
  const value = seed % 2 === 0 ? 0 : 1
  const world = benOrWorld(5, { f: 2 })
  const stream = seeded(seed)
  for (const id of world.ids) world.ask(id, (benOr) => benOr.propose(value))

  while (world.underWay.length > 0) {
    const inFlight = world.underWay.length
    deliverAny(world, stream)
    // Two nodes crash part way through, as the number of messages in flight passes these arbitrary values.
    if (inFlight === 20) world.crash('p5')
    if (inFlight === 15) world.crash('p4')
  }

  for (const { term } of world.decided) expect(term).toBe(1)
  expect(world.decided.length).toBeGreaterThanOrEqual(3)
})

test.each(seeds)('unanimous nodes decide in round 1 despite one Byzantine node (seed %i)', (seed) => {
  const world = benOrWorld(6, { f: 1, faults: 'byzantine' })
  const stream = seeded(seed)
  const byzantine = 'p1'
  const honest = world.ids.filter((id) => id !== byzantine)
  for (const id of honest) world.ask(id, (benOr) => benOr.propose(1))

  // The Byzantine node sends each honest node a random vote.
  for (const type of ['report', 'proposal'] as const)
    for (const id of honest) {
      const value = choose(stream, 2) === 0 ? 0 : 1
      world.ask(id, (benOr) => benOr.receive({ type, round: 1, value }, byzantine))
    }

  while (world.underWay.length > 0) deliverAny(world, stream)

  const decided = world.decided.filter(({ id }) => id !== byzantine)
  expect(decided).toHaveLength(5)
  for (const { term } of decided) expect(term).toBe(1)
})
