import { expect, test } from 'vitest'
import { apply, budgeted, put } from '../../../test/fixtures/store/budgeted-store.ts'
import { commandOf } from '../../../test/fixtures/store/store-command.ts'
import type { ReplicatedStore } from '../index.ts'

// In Byzantine mode, a command waits while the store exceeds its size limit by more than a quarter, and its compacted
// revisions cannot be freed (reclaimed) because a reader still uses them. `budgeted` creates such a store, here with a
// limit of 10,000 bytes, and `log.read(1)` opens such a reader.
//
// `applyInSteps` begins a command and `proceed` continues it. Both return true while the command is unfinished. The
// third argument of `applyInSteps` is undefined because no client waits for the result.

/**
 * Writes and compacts revisions 2 to 5, so that the next put creates revision 6. Unless they are reclaimed, they take
 * 16,000 bytes, which is more than the 12,500 above which a command waits.
 */
function writeAndCompact(machine: ReplicatedStore): void {
  for (let revision = 2; revision < 6; revision++)
    apply(machine, put('k', { valueBytes: 4000 }), { type: 'compact', revision, physical: false })
}

/** An arbitrary log index after those of `writeAndCompact`. */
const logIndex = 100

test('a command waits while a reader prevents too much from being reclaimed', () => {
  const machine = budgeted({ storeBytes: 10_000 })
  const reader = machine.store.log.read(1)
  writeAndCompact(machine)

  const isPaused = machine.applyInSteps(logIndex, commandOf([put('k')]), undefined)
  expect(isPaused).toBe(true)
  expect(machine.proceed()).toBe(true)
  expect(machine.store.revision).toBe(5)

  reader.close()
  expect(machine.proceed()).toBe(false)
  expect(machine.store.revision).toBe(6)
})

test('a command that waits for memory is woken when a reader or a hold ends', () => {
  const machine = budgeted({ storeBytes: 10_000 })
  const reader = machine.store.log.read(1)
  // Like a reader, a hold keeps old revisions in memory, here all from revision 0 on.
  const release = machine.store.log.hold(0)
  writeAndCompact(machine)

  const events: string[] = []
  // The store calls `block` with what the command waits for, and calls the returned function to wake the command.
  const block = (on: string): (() => void) => {
    events.push(on)
    return () => void events.push('woken')
  }
  // `isSliceOver` would ask the store to pause because it has run for too long.
  const control = { isSliceOver: false, block }

  expect(machine.applyInSteps(logIndex, commandOf([put('k')]), undefined, control)).toBe(true)
  expect(events).toEqual(['memory'])

  // Closing the reader wakes the command, but the hold makes it wait again.
  reader.close()
  expect(machine.proceed(control)).toBe(true)

  release()
  expect(machine.proceed(control)).toBe(false)
  expect(machine.store.revision).toBe(6)
  expect(events).toEqual(['memory', 'woken', 'memory', 'woken'])
})
