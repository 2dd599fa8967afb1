import { expect, test } from 'vitest'
import { entryOf, standaloneMachine } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { spiedMachine, StorageLog } from '../../../test/fixtures/replicate/storage-log.ts'
import { crc32 } from '../../core/index.ts'
import { StorageFailure } from '../index.ts'
import type { StorageFiles, StorageMachine } from '../index.ts'

// A _storage_ holds the state of a user's machine, for example in SQLite. One with `files` is durable by itself.
//
// Goal: a storage gets the calls that its interface promises, and its own failures never count as rejections. Method:
// `StorageLog` applies operations to a `spiedMachine`, whose storage appends the name of each call to `calls`, and
// throws the error that `failures` has under that name. The first `upgrade` resets the storage, and later ones migrate.

/** Files that have nothing saved, and save nothing. */
const idleFiles: StorageFiles = { saved: () => undefined, save: () => undefined, sync: () => undefined }

/** Returns the same machine, but its storage has these files. */
function withFiles(
  machine: StorageMachine<null, never, unknown>,
  files: StorageFiles,
): StorageMachine<null, never, unknown> {
  return { ...machine, open: (options) => ({ ...machine.open(options), files }) }
}

test('each command and migration is followed by a commit or a rollback', () => {
  const calls: string[] = []
  const failures: Record<string, Error> = {}
  const log = new StorageLog(spiedMachine(calls, failures)).upgrade(1)

  // A command succeeds.
  log.command(1)

  // A command and a migration fail.
  failures['apply'] = new RangeError('no')
  failures['migrate'] = new RangeError('no')
  expect(log.command(2)).toMatchObject({ type: 'thrown', message: 'no' })
  log.upgrade(2)
  expect(log.machine.state.version).toBe(1)

  // The migration succeeds, and a second proposal of the same switch is ignored.
  delete failures['migrate']
  log.upgrade(2)
  log.upgrade(2)
  expect(log.machine.state.version).toBe(2)

  expect(calls.join()).toBe('reset 1,apply,commit,apply,rollback,migrate,rollback,migrate,commit')
})

test.each(['apply', 'commit'])('a storage failure in %s halts the member, and the outcome is unknown', (name) => {
  const calls: string[] = []
  const log = new StorageLog(spiedMachine(calls, { [name]: new StorageFailure('the disk is full') })).upgrade(1)

  const failing = log.command(1)
  const afterHalt = log.command(2)

  expect(failing).toMatchObject({ name: 'Unknown' })
  expect(afterHalt).toMatchObject({ name: 'Unknown' })
  expect(log.halts).toMatchObject([{ code: 'disk', message: 'the disk is full' }])
  expect(calls.at(-1)).toBe(name)
})

test('a storage is not saved once the guard has halted the member', () => {
  const saves: number[] = []
  const files: StorageFiles = { ...idleFiles, save: (index) => saves.push(index) }
  // The guard decides whether commands are applied, and may halt the member. This stand-in applies all of them. After a
  // halt, the outcomes may differ from those on the other members, so they must not reach the disk.
  const guard = { hasStopped: false, applied() {}, snapshotAt() {}, outcomeOf() {} }
  const log = new StorageLog(withFiles(spiedMachine([]), files), { guard: guard as never }).upgrade(1)
  // `stored.save(index)` saves the storage as of that log entry. The upgrade is entry 2, and the command is entry 3.
  log.machine.stored?.save(2)

  guard.hasStopped = true
  expect(log.command(1)).toMatchObject({ name: 'Unknown' })
  log.machine.stored?.save(3)

  expect(saves).toEqual([2])
})

test('commands wait while the storage’s files are busy', () => {
  const calls: string[] = []
  // The files report that they are busy this many more times.
  let busyPolls = 0
  const isBusy = (): boolean => {
    if (busyPolls === 0) return false

    busyPolls--
    calls.push('busy')
    return true
  }
  const files = { ...idleFiles, isBusy }
  const log = new StorageLog(withFiles(spiedMachine(calls), files)).upgrade(1)

  busyPolls = 2
  log.command(1)

  expect(calls.join()).toBe('reset 1,busy,busy,apply,commit')
})

test('a busy storage makes the member wait, and wait again if it is woken too early', () => {
  const calls: string[] = []
  // The machine passes a callback to `whenReady` each time that it finds the storage busy.
  const wakes: (() => void)[] = []
  const files: StorageFiles = {
    ...idleFiles,
    isBusy: () => wakes.length < 2,
    whenReady: (wake) => void wakes.push(wake),
  }
  // `enter` runs a callback inside the member, as one of its own events. A wake-up must go through it.
  const enter = (call: () => void): void => {
    calls.push('enter')
    call()
  }
  const machine = standaloneMachine(withFiles(spiedMachine(calls), files), { enter })
  // The machine calls `block` to make the member wait, and later the returned function to wake it.
  const block = (reason: string): (() => void) => {
    return () => void calls.push(`wake from ${reason}`)
  }
  // The member's time slice never runs out, so only the storage can make it wait.
  const control = { isSliceOver: false, block }
  const entry = entryOf({ type: 'upgrade', version: 1, time: 0, kind: 'custom' })

  // This loop plays the member:
  //
  // 1. `applyInSteps` finds the storage busy, and blocks the member.
  // 2. The storage wakes the member too early. `proceed` finds it busy, and blocks the member again.
  // 3. After the second wake-up the storage is ready, and `proceed` applies the upgrade, which resets the storage.
  const index = 1
  const noProposers = undefined
  let isWaiting = machine.applyInSteps(index, entry, noProposers, control)
  while (isWaiting) {
    wakes.at(-1)?.()
    isWaiting = machine.proceed(control)
  }

  expect(calls.join()).toBe('enter,wake from storage,enter,wake from storage,reset 1')
})

test('a storage with its own files is refused with PBFT, and closed again', () => {
  const calls: string[] = []
  const machine = withFiles(spiedMachine(calls), idleFiles)
  const options = { directory: 'data', isByzantine: true, checksum: crc32 }

  expect(() => standaloneMachine(machine, { options })).toThrow('does not work with the pbft engine')
  expect(calls).toEqual(['close'])
})
