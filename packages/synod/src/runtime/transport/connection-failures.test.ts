import { expect, test } from 'vitest'
import { ConnectionFailures, type WarningPolicy } from './connection-failures.ts'

// Goal: a peer that is starting or restarting causes no warning, but each peer that stays away causes exactly one.

interface Case {
  readonly peer: string
  readonly policy: WarningPolicy
  /** Whether the first failure is a lost connection. */
  readonly wasConnected: boolean
  readonly hasPeerStopped: boolean
  /** The number of the failure that is logged as a warning. */
  readonly warnsAt: number
}

test.for<Case>([
  { peer: 'has not started', policy: 'absent', wasConnected: false, hasPeerStopped: false, warnsAt: 12 },
  { peer: 'has crashed', policy: 'absent', wasConnected: true, hasPeerStopped: false, warnsAt: 2 },
  { peer: 'has stopped', policy: 'absent', wasConnected: true, hasPeerStopped: true, warnsAt: 45 },
  { peer: 'has another secret', policy: 'if it lasts', wasConnected: false, hasPeerStopped: false, warnsAt: 5 },
  { peer: 'returns with another secret', policy: 'if it lasts', wasConnected: true, hasPeerStopped: true, warnsAt: 5 },
  { peer: 'returns in another cluster', policy: 'at once', wasConnected: false, hasPeerStopped: true, warnsAt: 1 },
])('a peer that $peer causes one warning, at failure $warnsAt', ({ policy, wasConnected, hasPeerStopped, warnsAt }) => {
  const failures = new ConnectionFailures('urgent')

  const warnedAt: number[] = []
  for (let number = 1; number <= 100; number++) {
    const wasOpen = wasConnected && number === 1
    if (failures.record({ policy, wasOpen, hasPeerStopped }) === 'warn') warnedAt.push(number)
  }

  expect(warnedAt).toEqual([warnsAt])
})
