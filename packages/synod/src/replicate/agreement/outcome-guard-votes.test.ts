import { expect, test } from 'vitest'
import {
  applyError,
  GuardedProcess,
  votesToApply,
  votesToReject,
} from '../../../test/fixtures/replicate/guarded-process.ts'

// If `apply` throws on some member, the members vote through the log on whether that command is rejected. These tests
// check which votes count at member a, and how it halts if it is _overruled_: the majority contradicts its own outcome.
//
// Commands are numbered from 1. Each vote claims that there are three voters, so two votes are a majority.
//
// A `GuardedProcess` is member a, reduced to its `guard`, the part that compares outcomes and counts votes:
//
// - `run(n)` executes command n as log entry n. It returns the error that rejects the command, or undefined.
// - `decideVotes` commits a log entry that holds the same vote from each of the `authors`.
// - `finishEntry` says that this entry is applied, at which point the guard acts on its votes.
// - `guard.snapshotAt(n)` says that a snapshot holds the first n commands. A restart cannot undo their outcomes.

test('a member whose snapshot contains an overruled command does not start', () => {
  const process = new GuardedProcess()
  process.run(1)

  process.decideVotes(votesToReject(1), { index: 2, authors: ['b', 'c'] })
  process.finishEntry({ index: 2, commandsSoFar: 1 })
  expect(process.halted?.message).toContain('this member applied command 1, but a majority rejected it')

  // While it is still reading its directory, the restarted member loads its own snapshot, which includes command 1.
  const restarted = process.restart({ isOpen: false })
  restarted.guard.snapshotAt(1)
  expect(restarted.halted?.message).toContain('needs a repair')
})

test.each([
  { commandsInSnapshot: 0, advice: 'Restart this member with their version' },
  { commandsInSnapshot: 1, advice: 'needs a repair' },
])(
  'a member that is overruled on command 1 after saving $commandsInSnapshot commands is told: $advice',
  ({ commandsInSnapshot, advice }) => {
    const process = new GuardedProcess()
    // Command 1 throws here, but the majority applies it. A restart helps only if no snapshot has the wrong outcome.
    process.run(1, { throws: applyError })
    process.guard.snapshotAt(commandsInSnapshot)

    process.decideVotes(votesToApply(1), { index: 2, authors: ['b', 'c'] })
    process.finishEntry({ index: 2, commandsSoFar: 1 })

    expect(process.halted?.message).toContain(advice)
  },
)

test('a Byzantine member cannot reject a command by itself, and the others vote against it', () => {
  // In a Byzantine cluster, the guard ignores the claimed number of voters, and uses its membership: a, b, c and d.
  const process = new GuardedProcess({ isByzantine: true })

  // Member b votes three times and claims to be the only voter. x and y are not members.
  process.decideVotes({ ...votesToReject(1), voters: 1 }, { index: 2, authors: ['b', 'b', 'b', 'x', 'y'] })
  const rejection = process.run(1)
  expect(rejection).toBeUndefined()

  process.finishEntry({ index: 2, commandsSoFar: 1 })
  expect(process.halted).toBeUndefined()
  // This is the vote that member a would now send: command 1 was applied.
  expect(process.guard.votes()).toEqual({ type: 'votes', voters: 4, rejected: [], applied: [1] })
})

test('a vote on a command that does not exist yet is discarded', () => {
  const process = new GuardedProcess()
  const command = 5

  // Member b's vote is applied while the state has no commands, so c's vote is the only one that counts.
  process.decideVotes(votesToReject(command), { index: 1, authors: ['b'] })
  process.finishEntry({ index: 1, commandsSoFar: 0 })
  process.decideVotes(votesToReject(command), { index: 2, authors: ['c'] })
  expect(process.guard.isRejected(command)).toBe(false)

  // Member b can vote again.
  process.decideVotes(votesToReject(command), { index: 3, authors: ['b'] })
  expect(process.guard.isRejected(command)).toBe(true)
})
