import { expect, test } from 'vitest'
import { batchOf, ignore, AdderLog } from '../../../../test/fixtures/replicate/signed-batch-log.ts'
import type { Guard } from '../../../machine/guard.ts'

// Under PBFT, a client signs its commands in batches. These tests check what happens to a batch when the member pauses
// or stops at one of its commands.

/**
 * A guard has the last word on whether a command that throws is rejected. At the first such command, this one sets the
 * given flag: `isWaiting` postpones the command until the members have voted on it, and `hasStopped` stops the member.
 */
function guardThatSets(flag: 'isWaiting' | 'hasStopped'): Guard & { isWaiting: boolean } {
  let hasReacted = false

  return {
    hasStopped: false,
    isWaiting: false,
    outcomeOf(_, attempt) {
      const thrown = attempt()
      if (thrown !== undefined && !hasReacted) {
        Object.assign(this, { [flag]: true })
        hasReacted = true
      }
      return thrown
    },
    isRejected: () => false,
    whenDecided: ignore,
    applied: ignore,
    snapshotAt: ignore,
  }
}

test('a batch continues with the command that was postponed', () => {
  const guard = guardThatSets('isWaiting')
  const log = new AdderLog({ guard })

  // The command -1 throws, and is postponed.
  const isPaused = log.decide(batchOf([1, -1, 10]))
  expect(isPaused).toBe(true)
  expect(log.reported).toEqual([])

  guard.isWaiting = false
  const isStillPaused = log.machine.proceed()
  expect(isStillPaused).toBe(false)
  expect(log.sum).toBe(11)
  expect(log.machine.state.commands).toBe(3)
  expect(log.reported).toEqual([[expect.any(String), expect.stringContaining('negative'), expect.any(String)]])
})

test('a member that stops in the middle of a batch reports no outcomes', () => {
  const log = new AdderLog({ guard: guardThatSets('hasStopped') })

  // The command -1 throws, and the guard stops the member.
  log.decide(batchOf([1, -1, 10]))

  expect(log.reported).toEqual([])
})
