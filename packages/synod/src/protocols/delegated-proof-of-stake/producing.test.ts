import { expect, test } from 'vitest'
import {
  chainOptions,
  restart,
  startProducers,
  turn,
  type Producers,
} from '../../../test/fixtures/delegated-proof-of-stake/producers.ts'

// Goal: a wrong clock does no lasting harm. Method: three producers, so that finality needs every one of them.

const hours = 3_600_000

/** Runs the chain with correct clocks, then for ten turns with these clock errors, and then corrects the clocks. */
function afterClockErrors(wrong: Record<string, number>, before: (world: Producers) => void = () => {}): Producers {
  const errors: Record<string, number> = {}
  const world = startProducers('abc', chainOptions('abc', {}), errors)
  world.runFor(9.5 * turn)

  Object.assign(errors, wrong)
  before(world)
  world.runFor(10 * turn)
  for (const id of world.ids) errors[id] = 0
  return world
}

function expectFinalityResumes(world: Producers): void {
  const height = Math.max(...world.ids.map((id) => world.node(id).state.applied.length))

  world.runFor(60 * turn)

  for (const id of world.ids) expect(world.node(id).state.decided.length).toBeGreaterThan(height)
}

test.each(['a', 'b', 'c'])('finality resumes after the clock of %s was hours ahead', (id) => {
  expectFinalityResumes(afterClockErrors({ [id]: 4 * hours }))
})

test('finality resumes after two clocks were ahead together', () => {
  expectFinalityResumes(afterClockErrors({ a: 4 * hours, b: 4 * hours }))
})

test('finality resumes after a producer has started with a clock that was ahead', () => {
  const world = afterClockErrors({ b: 4 * hours }, (running) => restart(running, 'b'))
  restart(world, 'b')

  expectFinalityResumes(world)
})

test('finality resumes after a clock was before the genesis', () => {
  expectFinalityResumes(afterClockErrors({ b: -4 * hours }))
})

test('a producer does not sign a slot again when its time really comes', () => {
  const world = afterClockErrors({ b: 60 * turn })
  const signedEarly = Object.keys(world.node('b').state.producedSlots ?? {}).filter((slot) => Number(slot) > 60)
  restart(world, 'b')

  world.runFor(90 * turn)

  const slots = world.disk('b').flatMap((record) => (record.type === 'produced' ? [record.block.slot] : []))
  expect(signedEarly).not.toEqual([])
  expect(new Set(slots).size).toBe(slots.length)
})
