import { expect, test } from 'vitest'
import { seeded } from '../../core/index.ts'
import type { SimulatedNode, World } from '../../simulator/index.ts'
import { Disturbances } from './disturbances.ts'

// `Disturbances` injects the random faults of a simulation. Method: a stand-in for the world records the links that
// each fault cuts. Timers are fired by hand. The link from a to b is named `a>b`.

/** The links that the first fault of this seed cuts, between two members whose names end alike. */
function linksCutBy(seed: number): string[] {
  const cut: string[] = []
  const timers: (() => void)[] = []
  const world = {
    now: 0,
    nodes: new Map([
      ['a', {}],
      ['ba', {}],
    ]),
    node: () => ({ busyUntil: 0 }),
    link: (name: string) => ({ impair: (impairment: { cut?: boolean }) => impairment.cut === true && cut.push(name) }),
    draws: { for: () => seeded(seed) },
    schedule: { after: (_delay: number, timer: () => void) => timers.push(timer) },
  }

  // The constructor schedules the faults, so the object itself is not needed. Crashes and restarts do nothing here.
  void new Disturbances(world as unknown as World<SimulatedNode>, { crash: () => undefined, start: () => undefined })
  // The first timer injects the first fault.
  timers[0]?.()

  return cut
}

test("a one-way partition cuts only the link to the member, also if another name ends with the member's", () => {
  // With this many seeds, each kind of fault hits each member.
  const faults = Array.from({ length: 200 }, (_, seed) => linksCutBy(seed))

  // A one-way partition of a must cut `ba>a` alone. Code that looked for link names ending in "a" would cut `a>ba` too,
  // and no fault would then give the first of these lists.
  expect(faults).toContainEqual(['ba>a'])
  expect(faults).toContainEqual(['a>ba'])
})
