import { expect, test } from 'vitest'
import { simpleMembership, type Membership } from '../../core/index.ts'
import { ReadinessCheck } from '../streams/readiness.ts'

/** The readiness of member c, which has `join: 'auto'`, is healthy, and has caught up. */
function readinessIn(committedMembership: Membership): unknown {
  const watched = {
    applied: 1,
    health: { own: { isQuorumLost: false, problem: undefined }, condition: 'healthy' },
    status: { committedMembership },
    options: { self: 'c' },
  }
  const parts = { watched, state: { name: 'serving' }, joinsAutomatically: true }

  const check = new ReadinessCheck(parts as unknown as ConstructorParameters<typeof ReadinessCheck>[0])
  return check.update({ isStarting: true })
}

test('a new voter is ready only after its promotion, and a non-voter at once', () => {
  const withLearner = { ...simpleMembership(['a', 'b']), learners: ['c'] }

  expect(readinessIn({ ...withLearner, joining: ['c'] })).toBeUndefined()
  expect(readinessIn(simpleMembership(['a', 'b', 'c']))).toEqual({ type: 'ready' })
  expect(readinessIn(withLearner)).toEqual({ type: 'ready' })
})
