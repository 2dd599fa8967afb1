import { expect, test } from 'vitest'
import { spiedMachine, StorageLog } from '../../../test/fixtures/replicate/storage-log.ts'
import type { CommandContext } from '../index.ts'
import { versioned } from './versioned.ts'

// Goal: a machine with versions gets a replicated time and random numbers, and never runs a state that it does not
// support. Method: `StorageLog` applies operations to one machine, and collects the reasons for which it `halts`.
// `upgrade` switches to a version, and `copyTo` installs a snapshot in another machine.

/** A machine whose state is the time and a random number of its last command. */
const timeAndRandom = {
  version: 1,
  initial: (): readonly number[] => [],
  apply: (_: readonly number[], __: null, { now, random }: CommandContext) => [now, random()],
}

test('the time never goes backward, also after a snapshot, and the random numbers never change', () => {
  const log = new StorageLog(versioned(timeAndRandom)).upgrade(1)
  const copy = new StorageLog(versioned(timeAndRandom))
  log.command(null, { time: 5000 })
  log.copyTo(copy)

  // This command has an earlier time than the previous one.
  for (const each of [log, copy]) each.command(null, { time: 4000 })

  expect(copy.machine.state.storage.state).toEqual(log.machine.state.storage.state)
  // The random number is pinned, because a later release must draw the same one when it replays this log.
  expect(log.machine.state.storage.state).toEqual([5000, 0.425253642257303])
})

test('the time ends at the latest one that a `Date` can hold', () => {
  const latestDate = 8.64e15
  const log = new StorageLog(versioned(timeAndRandom)).upgrade(1)

  const outcome = log.command(null, { time: Number.MAX_SAFE_INTEGER })

  expect(outcome).toMatchObject({ answer: [latestDate, expect.any(Number)] })
})

test('a log of another kind of machine halts the member before it has a state', () => {
  const log = new StorageLog(versioned(timeAndRandom))

  log.apply({ type: 'upgrade', version: 1, time: 0, kind: 'sqlite' })

  expect(log.halts).toMatchObject([{ code: 'incompatible', message: expect.stringContaining('a sqlite machine') }])
  expect(log.machine.state.kind).toBeUndefined()
})

test('a snapshot of an unsupported version halts the member, and is not reported as damaged', () => {
  const log = new StorageLog(versioned(timeAndRandom)).upgrade(1)
  log.command(null)

  // The snapshot has version 1. The first machine has no versions, and the second has only version 2, as it names no
  // `previous` one.
  for (const machine of [{ initial: () => 0, apply: () => 0 }, versioned({ ...timeAndRandom, version: 2 })]) {
    const other = new StorageLog(machine)
    log.copyTo(other)
    expect(other.halts).toMatchObject([{ code: 'incompatible' }])
    expect(other.machine.state.commands).toBe(0)
  }
})

test.each<{ mistake: string; migrate: () => unknown }>([
  { mistake: 'returns nothing', migrate: () => undefined },
  { mistake: 'is async', migrate: async () => [] },
  { mistake: 'returns a state that cannot be stored', migrate: () => [Number.NaN] },
])('a migration that $mistake leaves the state and the version unchanged', ({ migrate }) => {
  const previous = versioned(timeAndRandom)
  const log = new StorageLog(
    versioned({ ...timeAndRandom, version: 2, previous, migrate: migrate as () => number[] }),
  ).upgrade(1)
  log.command(null)
  const { state } = log.machine.state.storage

  log.upgrade(2)

  expect(log.machine.state.version).toBe(1)
  expect(log.machine.state.storage.state).toEqual(state)
  expect(log.command(null)).toMatchObject({ type: 'answer' })
})

test.each<{ change: object; message: string }>([
  { change: { version: 0 }, message: 'version must be a positive integer, not 0' },
  {
    change: { version: 3, previous: versioned(timeAndRandom) },
    message: 'version must be 2, because `previous` has version 1',
  },
  { change: { previous: spiedMachine([]) }, message: 'previous must be a `Machine` or a result of `versioned`' },
  { change: { snapshot: () => [] }, message: 'define both `snapshot` and `restore`' },
])('`versioned` explains an invalid definition: $message', ({ change, message }) => {
  expect(() => versioned({ ...timeAndRandom, ...change })).toThrow(message)
})
