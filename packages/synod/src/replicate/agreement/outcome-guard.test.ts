import { expect, test, vi } from 'vitest'
import { commandWith, entryOf, standaloneMachine } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { crc32, DiskError, simpleMembership, type EngineStatus, type Halt, type Ports } from '../../core/index.ts'
import { notesIn, type Thrown, type VotesNote } from '../../machine/index.ts'
import { parseNote } from '../../machine/log/earlier-notes.ts'
import { OutcomeGuard } from './outcome-guard.ts'

// A command is rejected if the user's `apply` throws. The `OutcomeGuard` keeps that outcome stable even if `apply`
// changes. It records this member's outcomes in a file, which a replay must follow. The members also vote on a
// rejection, in _notes_ in the log, and the majority gives the _verdict_. A member whose outcome contradicts the
// verdict is _overruled_, and halts.
//
// These tests cover the cases that a simulated cluster rarely reaches. Each `Process` is one run of member a, with its
// file in memory. A restart is a new `Process` with the previous one's file.
//
// Commands are numbered from 1. The outcome of a rejected one is its error, and that of an applied one is undefined.
// The tests make the calls that a member would make:
//
// - `guard.decided(index, author, votes)`: the log entry at `index` has these votes of a peer.
// - `guard.applied(index, commands)`: the entry at `index` is applied, and the state now has that many commands.
// - `guard.snapshotAt(commands)`: a snapshot has saved the state after that many commands.

const refusal: Thrown = { type: 'thrown', name: 'RangeError', message: 'no' }

/**
 * A note with votes on these commands. `voters` is the size of the cluster as the note's author claims it. The guard
 * believes that claim, so two votes give a verdict. Only in a Byzantine cluster does it use its own four members.
 */
const votesToReject = (rejected: number[], voters = 3): VotesNote => ({ type: 'votes', voters, rejected, applied: [] })
const votesToApply = (applied: number[]): VotesNote => ({ type: 'votes', voters: 3, rejected: [], applied })

class Process {
  file: Uint8Array | undefined
  isFull = false
  now = 0
  halted: Halt | undefined
  readonly guard: OutcomeGuard
  readonly member = {
    diskId: 'disk',
    status: { committedMembership: simpleMembership(['a', 'b', 'c', 'd']), lastIndex: 0 } as EngineStatus,
  }

  /** `code` is the checksum of the machine's code. Without `isOpen`, the member is still reading its directory. */
  constructor(file?: Uint8Array, { isByzantine = false, isOpen = true, code = 1 } = {}) {
    this.file = file

    const disk: Partial<Ports['disk']> = {
      size: (_, done) => done(this.file?.length ?? new DiskError('not-found', 'no file')),
      read: (_name, _offset, _length, done) => done(this.file ?? new Uint8Array()),
      write: (_, offset, bytes) => {
        if (this.isFull) return new DiskError('no-space', 'full')
        const next = new Uint8Array(Math.max(this.file?.length ?? 0, offset + bytes.length))
        next.set(this.file ?? [])
        next.set(bytes, offset)
        this.file = next
        return undefined
      },
      sync: (_, done) => done(undefined),
      syncDirectory: (done) => done(undefined),
    }

    const ports = { disk, checksum: crc32, log: { warn: () => undefined }, clock: { now: () => this.now } }
    this.guard = new OutcomeGuard({
      self: 'a',
      ports: ports as never,
      isByzantine,
      // The machine has only version 0.
      code: { 0: code },
      halt: (reason) => (this.halted = reason),
      // If the wrong outcome is in a snapshot, a restart cannot help. The tests call such a halt 'quarantined'.
      contradicted: (message, isSaved) =>
        (this.halted = { code: 'diverged', message: isSaved ? 'quarantined' : message }),
    })

    this.guard.load((failure) => (this.halted = failure))
    if (isOpen) this.guard.opened(this.member)
  }

  /** Applies a command in an entry of its own, and returns its outcome. `thrown` is what `apply` throws, if anything. */
  run(command: number, thrown?: Thrown): Thrown | undefined {
    const outcome = this.guard.outcomeOf(command, () => thrown, { index: command, version: 0 })
    this.guard.applied(command, command)
    return outcome
  }
}

/** Runs four commands, of which the second and the fourth throw. */
function runHistory(process: Process): void {
  for (const [i, thrown] of [undefined, refusal, undefined, refusal].entries()) process.run(i + 1, thrown)
}

function fileAfterHistory(): Uint8Array {
  const process = new Process()
  runHistory(process)
  return process.file ?? new Uint8Array()
}

test('a truncated or damaged file never stops a member whose code is unchanged', () => {
  const whole = fileAfterHistory()
  const truncated = Array.from(whole, (_, at) => whole.slice(0, at))
  const damaged = Array.from(whole, (byte, at) => whole.with(at, byte ^ 1))

  const reasons = [...truncated, ...damaged].map((file) => {
    const restarted = new Process(file)
    runHistory(restarted)
    return restarted.halted?.code
  })

  // The exception is damage to the four bytes of the version, which looks like the file of another release.
  expect(reasons.filter((code) => code !== undefined)).toEqual(Array.from({ length: 4 }, () => 'incompatible'))
})

test('the file of another disk is ignored', () => {
  const sameDisk = new Process(fileAfterHistory())
  const otherDisk = new Process(fileAfterHistory())
  otherDisk.member.diskId = 'another'

  // Command 2 no longer throws, so only the file can reject it.
  expect([sameDisk.run(1), sameDisk.run(2)]).toEqual([undefined, refusal])
  expect([otherDisk.run(1), otherDisk.run(2)]).toEqual([undefined, undefined])
})

test('a write that failed for lack of space is repeated', () => {
  const full = new Process()
  full.isFull = true
  full.run(1, refusal)

  full.isFull = false
  // The guard pauses before it repeats a write.
  full.now += 1000
  full.guard.maintain()

  expect(new Process(full.file).run(1)).toEqual(refusal)
})

test('commands long before the snapshot are forgotten', () => {
  const process = new Process()
  // The guard keeps the outcomes of 20,000 commands before its snapshot.
  process.run(1, refusal)
  for (let command = 2; command <= 20_002; command++)
    process.guard.outcomeOf(command, () => undefined, { index: command, version: 0 })
  process.run(20_003, refusal)

  process.guard.snapshotAt(20_002)
  // The guard forgets outcomes only once the consensus engine reports the snapshot too.
  Object.assign(process.member.status, { snapshot: { index: 20_003 } })
  process.guard.maintain()

  // After a restart, neither command throws, so only the file can reject it.
  expect(new Process(process.file).run(1)).toBeUndefined()
  expect(new Process(process.file).run(20_003)).toEqual(refusal)
})

test('a member whose snapshot contains an overruled command does not start', () => {
  const process = new Process()
  process.run(1)

  for (const author of ['b', 'c']) process.guard.decided(2, author, votesToReject([1]))
  process.guard.applied(2, 1)
  expect(process.halted?.message).toContain('this member applied command 1, but a majority rejected it')

  // At its start, the member loads its own snapshot, which includes command 1.
  const restarted = new Process(process.file, { isOpen: false })
  restarted.guard.snapshotAt(1)
  expect(restarted.halted?.message).toContain('quarantined')
})

test.each([
  [0, 'Restart this member with their version'],
  [1, 'quarantined'],
])('a member that is overruled on command 1 after saving %i commands is told: %s', (saved, advice) => {
  const process = new Process()
  process.run(1, refusal)
  process.guard.snapshotAt(saved)

  for (const author of ['b', 'c']) process.guard.decided(2, author, votesToApply([1]))
  process.guard.applied(2, 1)

  expect(process.halted?.message).toContain(advice)
})

test('a Byzantine member cannot reject a command by itself, and the others vote against it', () => {
  const process = new Process(undefined, { isByzantine: true })

  // Member b votes three times and claims to be the only voter. x and y are not members.
  for (const author of ['b', 'b', 'b', 'x', 'y']) process.guard.decided(2, author, votesToReject([1], 1))
  expect(process.run(1)).toBeUndefined()

  process.guard.applied(2, 1)
  expect(process.halted).toBeUndefined()
  expect(process.guard.votes()).toEqual({ type: 'votes', voters: 4, rejected: [], applied: [1] })
})

test('notes leave the snapshot unchanged, and malformed ones are skipped', () => {
  // In the encoding that `entryOf` uses, a note is the JSON text of a command in session 0.
  const malformed = ['{', 'null', '{"type":"votes","rejected":1}', '{"type":"later"}']
  const others = malformed.map((text) => commandWith({ session: 0, sequence: 0, lowest: 0, text }))
  const entry = entryOf(...others, votesToReject([1]))

  expect(notesIn(entry)).toEqual([votesToReject([1])])
  expect(notesIn(entry.subarray(0, -1))).toEqual([])

  const machine = standaloneMachine({ initial: () => 0, apply: (count: number) => count + 1 })
  const before = machine.snapshot().next()

  machine.apply(1, entry, undefined)

  expect(machine.snapshot().next()).toEqual(before)
})

test.each(['5f-0a', '', 'a "b"'])('the inputs with the seed %j are read as they were written', (seed) => {
  const note = { type: 'inputs', time: 1_893_456_000_000, seed }

  expect(parseNote(JSON.stringify(note))).toEqual(note)
})

/**
 * Returns a member that is blocked until there is a verdict. It has restarted with changed code, which throws at
 * command 2. That command was already in its log, so the previous code may have applied it.
 *
 * The entry has commands 1 to 3, and the machine's state counts those that are applied. `wake` is called when the
 * member may continue, which it does with `machine.proceed`.
 */
function blockedMember() {
  const previous = new Process()
  previous.run(1)
  const process = new Process(previous.file, { code: 2, isOpen: false })

  const { guard, member } = process
  Object.assign(member.status, { lastIndex: 2, leader: 'b' })
  guard.opened(member)
  const apply = (count: number, sequence: number): number => {
    if (sequence === 2) throw new RangeError('no')
    return count + 1
  }

  const machine = standaloneMachine({ initial: () => 0, apply }, { guard })
  const command = (sequence: number) => commandWith({ sequence, text: `${sequence}` })
  const wake = vi.fn<() => void>()
  const control = { isSliceOver: false, block: vi.fn<() => () => void>(() => wake) }
  const entry = entryOf({ type: 'open', member: 'b', opening: 1 }, command(1), command(2), command(3))

  const isUnfinished = machine.applyInSteps(2, entry, undefined, control)
  expect(isUnfinished).toBe(true)
  expect(control.block.mock.calls).toEqual([['verdict']])

  /** Lets time pass, with a changed status of the member. */
  const passTime = (duration: number, status: object = {}): void => {
    Object.assign(member.status, status)
    process.now += duration
    guard.maintain()
  }

  return { process, guard, machine, control, wake, passTime }
}

test('only the deciding vote wakes a blocked member, also after the membership has changed', () => {
  const { guard, machine, control, wake, passTime } = blockedMember()

  guard.decided(3, 'b', votesToReject([2]))
  passTime(1000, { committedMembership: simpleMembership(['a', 'c', 'e']) })
  expect(wake).not.toHaveBeenCalled()

  // The vote of e is the second of three, and decides. The vote of c must not wake the member again.
  for (const author of ['e', 'c']) guard.decided(4, author, votesToReject([2]))
  expect(wake).toHaveBeenCalledOnce()

  const isUnfinished = machine.proceed(control)
  expect(isUnfinished).toBe(false)
  // All three commands are counted, and two of them were applied.
  expect(machine.state.commands).toBe(3)
  expect(machine.state.storage.state).toBe(2)
})

test('a verdict against the blocked member wakes it, and it halts', () => {
  const { process, guard, machine, control, wake } = blockedMember()

  for (const author of ['b', 'c']) guard.decided(3, author, votesToApply([2]))
  expect(wake).toHaveBeenCalledOnce()

  const isUnfinished = machine.proceed(control)
  expect(isUnfinished).toBe(false)
  expect(machine.state.storage.state).toBe(1)
  expect(process.halted?.message).toContain('was applied by the other members')
})

test('a peer’s snapshot that replaces the command wakes a blocked member', () => {
  const { process, machine, control, wake, passTime } = blockedMember()

  // This is longer than the five seconds after which the member would otherwise halt.
  passTime(9000, { snapshot: { index: 2 } })

  expect(wake).toHaveBeenCalledOnce()
  const isUnfinished = machine.proceed(control)
  expect(isUnfinished).toBe(false)
  expect(process.halted).toBeUndefined()
})

test('a blocked member halts after five seconds with a leader, and a late verdict does not wake it', () => {
  const { process, guard, machine, wake, passTime } = blockedMember()

  passTime(60_000, { leader: undefined })
  passTime(4999, { leader: 'b' })
  expect(process.halted).toBeUndefined()

  passTime(1)
  expect(process.halted?.message).toContain('`apply` has changed')

  for (const author of ['b', 'c']) guard.decided(3, author, votesToReject([2]))
  expect(wake).not.toHaveBeenCalled()
  expect(machine.hasHalted).toBe(true)
})

test('a vote on a command that does not exist yet is discarded', () => {
  const { guard } = new Process()

  // Two votes of three would reject command 5, but b casts its vote when the state has no commands.
  guard.decided(1, 'b', votesToReject([5]))
  guard.applied(1, 0)
  guard.decided(2, 'c', votesToReject([5]))
  expect(guard.isRejected(5)).toBe(false)

  guard.decided(3, 'b', votesToReject([5]))
  expect(guard.isRejected(5)).toBe(true)
})
