import { expect, test, vi } from 'vitest'
import { GuardedProcess, votesToApply, votesToReject } from '../../../test/fixtures/replicate/guarded-process.ts'
import { commandWith, entryOf, standaloneMachine } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { simpleMembership } from '../../core/index.ts'

// A member has restarted with changed code, which throws at a command that was already in its log. The previous code
// may have applied that command, so the member blocks until the votes of a majority give a _verdict_ on it. These tests
// check the ways in which that wait ends. Each vote claims that there are three voters, so two votes give a verdict.
//
// The _guard_ is the part of a member that counts the votes. A `GuardedProcess` is one run of member a, reduced to its
// guard. `decideVotes(vote, { index, authors })` tells the guard that the log entry at `index` is decided, and has this
// vote from each of the authors. `machine.proceed` continues with the entry at which the machine has blocked.

const verdictTimeoutMs = 5000
/** The log entry at this index has the commands 1 to 3. */
const blockedIndex = 2
const throwingCommand = 2

/** The machine's state counts the commands that it has applied. */
function applyChangedCode(count: number, command: number): number {
  if (command === throwingCommand) throw new RangeError('no')
  return count + 1
}

/** Returns a member that is blocked at `throwingCommand`. The guard calls `wake` when the member may continue. */
function blockedMember() {
  // The previous incarnation records the checksum of its code when it runs its first command.
  const previous = new GuardedProcess({ codeSum: 1 })
  previous.run(1)

  // The entry must be in the log before the member opens.
  const process = previous.restart({ codeSum: 2, isOpen: false })
  const { guard, member } = process
  Object.assign(member.status, { lastIndex: blockedIndex, leader: 'b' })
  guard.opened(member)

  const machine = standaloneMachine({ initial: () => 0, apply: applyChangedCode }, { guard })
  const commands = [1, 2, 3].map((sequence) => commandWith({ sequence, text: `${sequence}` }))
  // Commands need an open session.
  const entry = entryOf({ type: 'open', member: 'b', opening: 1 }, ...commands)

  // `control` stands for the loop that applies entries. A machine that must wait calls `control.block` with the reason,
  // and gets the function that ends the wait. `isSliceOver` stays false, so the machine never pauses for lack of time.
  const wake = vi.fn<() => void>()
  const control = { isSliceOver: false, block: vi.fn<() => () => void>(() => wake) }
  const hasWorkLeft = machine.applyInSteps(blockedIndex, entry, /* contexts */ undefined, control)

  /** Changes the consensus engine's status, lets time pass, and has the guard check whether its wait is over. */
  const passTime = (duration: number, status: object = {}): void => {
    Object.assign(member.status, status)
    process.now += duration
    guard.maintain()
  }

  return { process, machine, control, hasWorkLeft, wake, passTime }
}

test('the machine blocks in the middle of the entry, and waits for a verdict', () => {
  const { control, hasWorkLeft } = blockedMember()

  expect(hasWorkLeft).toBe(true)
  expect(control.block).toHaveBeenCalledExactlyOnceWith('verdict')
})

test('only the deciding vote wakes a blocked member, also after the membership has changed', () => {
  const { process, machine, control, wake, passTime } = blockedMember()

  process.decideVotes(votesToReject(throwingCommand), { index: 3, authors: ['b'] })
  passTime(1000, { committedMembership: simpleMembership(['a', 'c', 'e']) })
  expect(wake).not.toHaveBeenCalled()

  // The vote of e is the second of three, and decides. The vote of c must not wake the member again.
  process.decideVotes(votesToReject(throwingCommand), { index: 4, authors: ['e', 'c'] })
  expect(wake).toHaveBeenCalledOnce()

  const hasWorkLeft = machine.proceed(control)
  expect(hasWorkLeft).toBe(false)
  // All three commands are counted, and two of them were applied.
  expect(machine.state.commands).toBe(3)
  expect(machine.state.storage.state).toBe(2)
})

test('a verdict against the blocked member wakes it, and it halts', () => {
  const { process, machine, control, wake } = blockedMember()

  process.decideVotes(votesToApply(throwingCommand), { index: 3, authors: ['b', 'c'] })
  expect(wake).toHaveBeenCalledOnce()

  const hasWorkLeft = machine.proceed(control)
  expect(hasWorkLeft).toBe(false)
  // Only the first command was applied.
  expect(machine.state.storage.state).toBe(1)
  expect(process.halted?.message).toContain('was applied by the other members')
})

test('a peer’s snapshot that replaces the command wakes a blocked member, even after the timeout', () => {
  const { process, machine, control, wake, passTime } = blockedMember()

  // The snapshot covers the blocked entry, so the member no longer has to apply that entry itself.
  passTime(verdictTimeoutMs + 4000, { snapshot: { index: blockedIndex } })
  expect(wake).toHaveBeenCalledOnce()

  const hasWorkLeft = machine.proceed(control)
  expect(hasWorkLeft).toBe(false)
  expect(process.halted).toBeUndefined()
})

test('a blocked member halts after five seconds with a leader, and a late verdict does not wake it', () => {
  const { process, machine, wake, passTime } = blockedMember()

  // The time without a leader does not count.
  passTime(60_000, { leader: undefined })
  passTime(verdictTimeoutMs - 1, { leader: 'b' })
  expect(process.halted).toBeUndefined()

  passTime(1)
  expect(process.halted?.message).toContain('`apply` has changed')

  process.decideVotes(votesToReject(throwingCommand), { index: 3, authors: ['b', 'c'] })
  expect(wake).not.toHaveBeenCalled()
  expect(machine.hasHalted).toBe(true)
})

test('a member with changed code does not wait at a retry, which only repeats a stored rejection', () => {
  const code = { initial: () => 0, apply: applyChangedCode }
  const key = { name: 'once', fingerprint: 1, time: 0, retention: 60_000 }
  const attempt = (sequence: number) => commandWith({ sequence, key, text: `${throwingCommand}` })
  const firstEntry = entryOf({ type: 'open', member: 'b', opening: 1 }, attempt(1))

  // The previous incarnation rejects the first attempt, and stops when the retry is in its log.
  const previous = new GuardedProcess({ codeSum: 1 })
  standaloneMachine(code, { guard: previous.guard }).applyInSteps(1, firstEntry, /* contexts */ undefined)
  const { guard, member } = previous.restart({ codeSum: 2, isOpen: false })
  Object.assign(member.status, { lastIndex: 2, leader: 'b' })
  guard.opened(member)

  const machine = standaloneMachine(code, { guard })
  machine.applyInSteps(1, firstEntry, /* contexts */ undefined)
  machine.applyInSteps(2, entryOf(attempt(2)), /* contexts */ undefined)

  expect(guard.isWaiting).toBe(false)
  expect(guard.isRejected(2)).toBe(true)
})
