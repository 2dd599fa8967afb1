import { describe, expect, it } from 'vitest'
import { simpleMembership } from '../../src/core/index.ts'
import { Member } from '../../src/member/index.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: a misconfigured initial member accepts corrected settings until it has participated, even if that start is
// interrupted. After it has participated, it refuses them. Method: real members in a simulation, with crashes.

// The mistaken settings name a peer that never starts, so the member cannot participate under them.
const mistaken = { cluster: '00000000000000c1', voters: ['a', 'x'] }
const corrected = { cluster: '00000000000000c2', voters: ['a', 'b'] }

/** Each start uses the current value of `settings.now`. */
function worldWith(settings: { now: typeof mistaken }): TallyCluster {
  return new TallyCluster({ seed: 5, nodes: ['a', 'b', 'x'] }, (parts) => {
    const { cluster, voters } = settings.now
    return new Member({ ...parts, options: { ...parts.options, cluster, membership: simpleMembership(voters) } })
  })
}

describe('an initial member with changed settings', () => {
  // A start takes a few milliseconds, so these times interrupt it at different steps. After 2,000 ms it is complete.
  it.each([0, 0.2, 0.5, 1, 1.5, 2, 3, 5, 8, 13, 2000])(
    'accepts them before it has participated, even if it crashes after %d ms',
    (interruption) => {
      const settings = { now: mistaken }
      const world = worldWith(settings)
      world.start('a')
      world.run(1000)
      world.kill('a')

      // The first start with the corrected settings is interrupted.
      settings.now = corrected
      world.start('a')
      world.run(interruption)
      world.kill('a')

      for (const id of corrected.voters) world.start(id)
      world.run(3000)

      expect(world.node('a').halted).toBeUndefined()
      expect(world.put('a', 1, 10_000)).toBeTypeOf('number')
    },
  )

  it.each([0.5, 1, 1.5, 2, 3, 5, 8, 13])('returns to the first settings after a crash at %d ms', (interruption) => {
    const settings = { now: corrected }
    const world = worldWith(settings)
    world.start('a')
    world.run(1000)
    world.kill('a')

    settings.now = mistaken
    world.start('a')
    world.run(interruption)
    world.kill('a')

    settings.now = corrected
    for (const id of corrected.voters) world.start(id)
    world.run(3000)

    expect(world.node('a').halted).toBeUndefined()
    expect(world.put('a', 1, 10_000)).toBeTypeOf('number')
  })

  it('refuses them once it has participated', () => {
    const settings = { now: corrected }
    const world = worldWith(settings)
    for (const id of corrected.voters) world.start(id)
    world.run(3000)
    expect(world.put('a', 1, 10_000)).toBeTypeOf('number')

    world.kill('a')
    settings.now = mistaken
    world.start('a')
    world.run(1000)
    expect(world.node('a').halted).toMatchObject({ code: 'incompatible' })

    settings.now = corrected
    world.start('a')
    expect(world.put('a', 1, 10_000)).toBeTypeOf('number')
  })
})
