import { expect, test } from 'vitest'
import {
  chainOptions,
  restart,
  startProducers,
  turn,
  type Producers,
} from '../../../test/fixtures/delegated-proof-of-stake/producers.ts'

// Goal: a wrong clock does no lasting harm. Method: three producers, so that finality needs every one of them.
//
// The producers a, b and c take turns to sign a block. `turn` is the length of a turn, and a slot is its number.

const hours = 3_600_000

/**
 * Runs the chain with correct clocks, then for ten turns with these clock errors, and then corrects the clocks.
 * `onceWrong` is called as soon as the clocks are wrong.
 */
function afterClockErrors(wrong: Record<string, number>, onceWrong: (world: Producers) => void = () => {}): Producers {
  // The producers look up their error here whenever they read their clock.
  const errors: Record<string, number> = {}
  const world = startProducers('abc', chainOptions('abc', {}), errors)
  world.runFor(9.5 * turn)

  Object.assign(errors, wrong)
  onceWrong(world)
  world.runFor(10 * turn)
  for (const id of world.ids) errors[id] = 0
  return world
}

/** Expects the final blocks (`decided`) of every node to outgrow what is now the longest chain (`applied`). */
function expectFinalityResumes(world: Producers): void {
  const height = Math.max(...world.ids.map((id) => world.node(id).state.applied.length))

  world.runFor(60 * turn)

  for (const id of world.ids) expect(world.node(id).state.decided.length).toBeGreaterThan(height)
}

test.each(['a', 'b', 'c'])('finality resumes after the clock of %s was hours ahead', (id) => {
  const world = afterClockErrors({ [id]: 4 * hours })

  expectFinalityResumes(world)
})

test('finality resumes after two clocks were ahead together', () => {
  const world = afterClockErrors({ a: 4 * hours, b: 4 * hours })

  expectFinalityResumes(world)
})

test('finality resumes after a producer has started with a clock that was ahead', () => {
  // b restarts once while its clock is wrong, and once more after the correction.
  const world = afterClockErrors({ b: 4 * hours }, (running) => restart(running, 'b'))
  restart(world, 'b')

  expectFinalityResumes(world)
})

test('finality resumes after a clock was before the genesis', () => {
  const world = afterClockErrors({ b: -4 * hours })

  expectFinalityResumes(world)
})

test('a producer does not sign a slot again when its time really comes', () => {
  // b signs blocks for slots after 60, while the real slot is below 20. The next 90 turns pass through those slots.
  const world = afterClockErrors({ b: 60 * turn })
  const signedEarly = Object.keys(world.node('b').state.producedSlots ?? {}).filter((slot) => Number(slot) > 60)
  restart(world, 'b')

  world.runFor(90 * turn)

  // A producer stores each block that it signs as a `produced` record.
  const slots = world.disk('b').flatMap((record) => (record.type === 'produced' ? [record.block.slot] : []))
  expect(signedEarly).not.toEqual([])
  expect(new Set(slots).size).toBe(slots.length)
})
