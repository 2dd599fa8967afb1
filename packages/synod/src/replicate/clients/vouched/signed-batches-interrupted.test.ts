import { expect, test } from 'vitest'
import { batchOf, ignore, AdderLog } from '../../../../test/fixtures/replicate/signed-batch-log.ts'
import type { Guard } from '../../../machine/contract/guard.ts'

// Under PBFT, a client signs its commands in batches. These tests check what happens to a batch when the member pauses
// or stops at one of its commands.
//
// An `AdderLog` runs a machine that adds each command's number to its `sum`, and throws if the number is negative.
// `decide` applies a batch, and `machine.proceed` continues after a pause. Both return true if the machine has paused.
// `reported` has a list of outcomes for each batch that the machine has reported as applied.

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

  // The vote is over. The command throws again and is rejected, while 1 and 10 are each added once.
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
