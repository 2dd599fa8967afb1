import { expect, test } from 'vitest'
import { applyError, GuardedProcess } from '../../../test/fixtures/replicate/guarded-process.ts'

// A command is rejected if the user's `apply` throws. The `OutcomeGuard` records such outcomes in a file, so that a
// replay repeats them even if `apply` has changed. These tests check what a restart finds in that file.
//
// Commands are numbered from 1. `process.run` returns the error that rejects a command, or undefined if it is applied.

function runFourCommands(process: GuardedProcess): void {
  process.run(1)
  process.run(2, { throws: applyError })
  process.run(3)
  process.run(4, { throws: applyError })
}

function fileAfterFourCommands(): Uint8Array {
  const process = new GuardedProcess()
  runFourCommands(process)
  return process.file ?? new Uint8Array()
}

test('a truncated or damaged file never stops a member whose code is unchanged', () => {
  const whole = fileAfterFourCommands()
  const truncatedAtEachByte = Array.from(whole, (_, at) => whole.slice(0, at))
  const damagedAtEachByte = Array.from(whole, (byte, at) => whole.with(at, byte ^ 1))

  const haltCodes: string[] = []
  for (const file of [...truncatedAtEachByte, ...damagedAtEachByte]) {
    const restarted = new GuardedProcess({ file })
    runFourCommands(restarted)
    if (restarted.halted !== undefined) haltCodes.push(restarted.halted.code)
  }

  // The exception is damage to one of the four bytes of the version, which looks like the file of another release.
  expect(haltCodes).toEqual(['incompatible', 'incompatible', 'incompatible', 'incompatible'])
})

test('the file of another disk is ignored', () => {
  // Command 2 no longer throws, so only the file can reject it.
  const sameDisk = new GuardedProcess({ file: fileAfterFourCommands() })
  expect(sameDisk.run(1)).toBeUndefined()
  expect(sameDisk.run(2)).toEqual(applyError)

  const otherDisk = new GuardedProcess({ file: fileAfterFourCommands() })
  otherDisk.member.diskId = 'another'
  expect(otherDisk.run(1)).toBeUndefined()
  expect(otherDisk.run(2)).toBeUndefined()
})

test('a write that failed for lack of space is repeated', () => {
  const retryPauseMs = 1000
  const process = new GuardedProcess()
  process.isDiskFull = true
  process.run(1, { throws: applyError })

  process.isDiskFull = false
  process.now += retryPauseMs
  process.guard.maintain()

  // The command no longer throws, so only the file can reject it.
  expect(process.restart().run(1)).toEqual(applyError)
})

test('commands long before the snapshot are forgotten', () => {
  // The guard keeps the outcomes of this many commands before its snapshot.
  const commandsKept = 20_000
  const oldCommand = 1
  const lastInSnapshot = oldCommand + commandsKept + 1
  const recentCommand = lastInSnapshot + 1

  const process = new GuardedProcess()
  process.run(oldCommand, { throws: applyError })
  // Unlike `process.run`, this applies the commands without writing the file after each one.
  for (let command = oldCommand + 1; command <= lastInSnapshot; command++)
    process.guard.outcomeOf(command, () => undefined, { index: command, version: 0 })
  process.run(recentCommand, { throws: applyError })

  process.guard.snapshotAt(lastInSnapshot)
  // The guard forgets outcomes only once the consensus engine also reports a snapshot, at the last applied entry.
  const lastAppliedIndex = recentCommand
  Object.assign(process.member.status, { snapshot: { index: lastAppliedIndex } })
  process.guard.maintain()

  // After a restart, neither command throws, so only the file can reject it.
  expect(process.restart().run(oldCommand)).toBeUndefined()
  expect(process.restart().run(recentCommand)).toEqual(applyError)
})
