import { expect, test } from 'vitest'
import { commandWith, entryOf, standaloneMachine } from '../../test/fixtures/replicate/standalone-machine.ts'
import { crc32, type Halt } from '../core/index.ts'
import { MachineCode, type ReplicatedMachine, StorageFailure } from './index.ts'
import type { AnyMachine, CommandContext, Operation, Storage, StorageFiles, StorageMachine } from './index.ts'
import type { MachineParts } from './replicated-machine.ts'
import { versioned } from './versioned.ts'

// A _storage_ holds the state of a user's machine, for example in SQLite. Synod applies each command to it, and then
// commits the change or rolls it back.
//
// Goal: a storage gets the calls that its interface promises, and its own failures never count as rejections. Method:
// apply encoded operations to one machine.
//
// A storage with `files` is durable by itself, so it also keeps Synod's own state, as _records_: texts by key. There
// are records for the results of commands, for the effects that are not performed yet, and one named `head` for the
// rest. `machine.stored.save(index)` saves such a storage as of that log index.

/** Applies each operation to one machine, as its own log entry. The first entry opens session 1, for the commands. */
class Log {
  readonly machine: ReplicatedMachine
  readonly halts: Halt[] = []
  private readonly code: MachineCode
  private index = 0

  constructor(machine: AnyMachine<unknown, never, unknown, unknown, unknown>, parts: Partial<MachineParts> = {}) {
    this.code = new MachineCode(machine)
    this.machine = standaloneMachine(machine, { halt: (reason) => this.halts.push(reason), ...parts })
    this.apply({ type: 'open', member: 'a', opening: 0 })
  }

  /** Returns the outcome, or the failure. */
  apply(operation: Operation): unknown {
    let response: unknown
    const respond = (value?: unknown): void => {
      response = value
    }
    const contexts = [{ applied: respond, readable: respond, failed: respond }]

    this.index++
    this.machine.apply(this.index, entryOf(operation), contexts)
    return response
  }

  command(command: unknown, time = 0): unknown {
    const sequence = this.index
    return this.apply(commandWith({ sequence, text: JSON.stringify(command), time }))
  }

  /** Switches to this version. The first switch of a cluster resets the storage, and later ones migrate it. */
  upgrade(version: number): this {
    this.apply({ type: 'upgrade', version, time: 0, kind: this.code.kinds.get(version) ?? 'plain' })
    return this
  }

  /** Installs a snapshot of this machine in the other one. */
  copyTo(other: Log): void {
    const source = this.machine.snapshot()
    const sink = other.machine.install()
    for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) sink.write(chunk)
    sink.finish()
  }
}

/**
 * A machine of versions 1 and 2, whose storage appends the name of each call to `calls`. If `failures` has an error
 * under that name, the call throws it.
 */
function spiedMachine(calls: string[], failures: Record<string, Error> = {}): StorageMachine<null, never, unknown> {
  const call = (name: string): true => {
    calls.push(name)
    if (failures[name] !== undefined) throw failures[name]
    return true
  }
  const storage: Storage<null, never, unknown> = {
    state: null,
    apply: () => call('apply'),
    migrate: () => void call('migrate'),
    commit: () => call('commit'),
    rollback: () => void call('rollback'),
    reset: (version) => void call(`reset ${version}`),
    digest: () => ({ step: () => ({ sum: 0, length: 0 }) }),
    snapshot: () => ({ next: () => undefined, close: () => undefined }),
    install: () => ({ write: () => undefined, finish: () => void call('finish') }),
    close: () => void call('close'),
  }
  return { versions: [1, 2], open: () => storage }
}

/** Files that have nothing saved, and save nothing. */
const idleFiles: StorageFiles = { saved: () => undefined, save: () => undefined, sync: () => undefined }

test('each command and migration is followed by a commit or a rollback', () => {
  const calls: string[] = []
  const failures: Record<string, Error> = {}
  const log = new Log(spiedMachine(calls, failures)).upgrade(1)

  // A command succeeds.
  log.command(1)

  // A command and a migration fail.
  failures['apply'] = new RangeError('no')
  failures['migrate'] = new RangeError('no')
  expect(log.command(2)).toMatchObject({ type: 'thrown', message: 'no' })
  expect(log.upgrade(2).machine.state.version).toBe(1)

  // The migration succeeds, and a second proposal of the same switch is ignored.
  delete failures['migrate']
  expect(log.upgrade(2).upgrade(2).machine.state.version).toBe(2)

  expect(calls.join()).toBe('reset 1,apply,commit,apply,rollback,migrate,rollback,migrate,commit')
})

test.each(['apply', 'commit'])('a storage failure in %s halts the member, and the outcome is unknown', (name) => {
  const calls: string[] = []
  const log = new Log(spiedMachine(calls, { [name]: new StorageFailure('the disk is full') })).upgrade(1)

  expect([log.command(1), log.command(2)]).toMatchObject([{ name: 'Unknown' }, { name: 'Unknown' }])
  expect(log.halts).toMatchObject([{ code: 'disk', message: 'the disk is full' }])
  expect(calls.at(-1)).toBe(name)
})

test('a storage is not saved once the guard has halted the member', () => {
  const saves: number[] = []
  const machine = spiedMachine([])
  const files: StorageFiles = { ...idleFiles, save: (index) => saves.push(index) }
  // The guard decides whether commands are applied, and may halt the member. This stand-in applies all of them.
  const guard = { hasStopped: false, applied() {}, snapshotAt() {}, outcomeOf() {} }
  const log = new Log(
    { ...machine, open: (options) => ({ ...machine.open(options), files }) },
    { guard: guard as never },
  )
  // The upgrade is entry 2, and the command is entry 3.
  log.upgrade(1).machine.stored?.save(2)

  guard.hasStopped = true
  expect(log.command(1)).toMatchObject({ name: 'Unknown' })
  log.machine.stored?.save(3)

  expect(saves).toEqual([2])
})

test('commands wait while the storage’s files are busy', () => {
  const calls: string[] = []
  const machine = spiedMachine(calls)
  let busyPolls = 0
  const isBusy = (): boolean => {
    if (busyPolls === 0) return false

    busyPolls--
    calls.push('busy')
    return true
  }
  const files = { ...idleFiles, isBusy }
  const log = new Log({ ...machine, open: (options) => ({ ...machine.open(options), files }) }).upgrade(1)

  busyPolls = 2
  log.command(1)

  expect(calls.join()).toBe('reset 1,busy,busy,apply,commit')
})

test('a busy storage blocks the member and wakes it from inside, again after an early wake-up', () => {
  const calls: string[] = []
  const given = spiedMachine(calls)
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
  const machine = standaloneMachine({ ...given, open: (options) => ({ ...given.open(options), files }) }, { enter })
  // The machine calls `block` to make the member wait, and later the returned function to wake it.
  const control = { isSliceOver: false, block: (on: string) => () => calls.push(`wake from ${on}`) }
  const entry = entryOf({ type: 'upgrade', version: 1, time: 0, kind: 'custom' })

  // The storage is still busy at the first wake-up, and ready at the second.
  let isWaiting = machine.applyInSteps(1, entry, undefined, control)
  while (isWaiting) {
    wakes.at(-1)?.()
    isWaiting = machine.proceed(control)
  }

  expect(calls.join()).toBe('enter,wake from storage,enter,wake from storage,reset 1')
})

/**
 * A machine whose files keep only Synod's `records`. The result of each command is the command itself, and so is its
 * one effect. Each save appends its changes, other than to `head`, to `saves`.
 */
function withRecords(records: Map<string, string>, saves: Record<string, unknown>[] = []): Log {
  const machine = spiedMachine([])
  const files: StorageFiles = {
    saved: () => (records.size === 0 ? undefined : { index: 0, records }),
    save(_, changes) {
      saves.push(Object.fromEntries([...changes].filter(([key]) => key !== 'head')))
      for (const [key, value] of changes) {
        if (value === undefined) records.delete(key)
        else records.set(key, value)
      }
    },
    sync: () => undefined,
  }
  const apply = (command: unknown, { effect }: CommandContext<unknown>): unknown => {
    effect(command)
    return command
  }
  return new Log({ ...machine, open: (options) => ({ ...machine.open(options), files, apply }) })
}

/**
 * Applies the command `c<sequence>` in session 1. `lowest` is the oldest command whose result the proposer still waits
 * for, so earlier results may be deleted.
 */
function propose(log: Log, sequence: number, lowest: number): void {
  log.apply(commandWith({ sequence, lowest, text: `"c${sequence}"`, time: 0 }))
}

test('a save writes each result and effect once, and deletes it once', () => {
  const saves: Record<string, unknown>[] = []
  const log = withRecords(new Map(), saves).upgrade(1)

  propose(log, 1, 1)
  log.machine.stored?.save(0)

  // An effect that is performed before its first save is never written.
  propose(log, 2, 1)
  log.apply({ type: 'performed', effect: 2 })
  log.machine.stored?.save(0)

  // Nothing has changed.
  log.machine.stored?.save(0)

  // The saved effect is performed, and a restart closes the session.
  log.apply({ type: 'performed', effect: 1 })
  log.apply({ type: 'open', member: 'a', opening: 1 })
  log.machine.stored?.save(0)

  // The keys are `results:SESSION:SEQUENCE` and `effect:ID`. Undefined deletes a record.
  expect(saves).toStrictEqual([
    { 'results:1:1': '[[1,{"type":"answer","answer":"c1"}]]', 'effect:1': '"c1"' },
    { 'results:1:2': '[[2,{"type":"answer","answer":"c2"}]]' },
    {},
    { 'effect:1': undefined, 'results:1:1': undefined, 'results:1:2': undefined },
  ])
})

test('a restart finds the saved results and effects, and deletes them when they are obsolete', () => {
  const records = new Map<string, string>()
  const log = withRecords(records).upgrade(1)
  for (let sequence = 1; sequence <= 12; sequence++) {
    // The member waits for its last five commands, and every third one is followed by a save.
    propose(log, sequence, Math.max(1, sequence - 4))
    if (sequence % 3 === 0) log.machine.stored?.save(0)
  }

  // A storage may return its records in any order.
  const reversed = new Map([...records].toReversed())
  const again = withRecords(reversed)

  // `sessions.write()` lists the sessions with their results.
  expect(again.machine.state.sessions.write()[0]).toEqual(log.machine.state.sessions.write()[0])
  expect([...again.machine.state.effects]).toEqual([...log.machine.state.effects])

  // Once all those effects are performed and no result is awaited, only the newest command's records remain.
  for (let effect = 1; effect <= 12; effect++) again.apply({ type: 'performed', effect })
  propose(again, 13, 13)
  again.machine.stored?.save(0)
  expect([...reversed.keys()].toSorted()).toEqual(['effect:13', 'head', 'results:1:13'])
})

// Each row replaces or adds one record, with an invalid key or an invalid text. Session 9 does not exist.
test.each([
  ['head', '{"v":2}'],
  ['effect:x', '1'],
  ['results:9:1', '[]'],
  ['results:1:1', '[1]'],
  ['results:1:1', '[[{"toString":1}]]'],
  ['results:1:1', '[[1,2]]'],
])('the start fails if the record %s is %s', (key, value) => {
  const records = new Map<string, string>()
  withRecords(records).upgrade(1).machine.stored?.save(0)

  expect(() => withRecords(records.set(key, value))).toThrow(expect.objectContaining({ code: 'corrupt' }))
})

test('a storage with its own files is refused with PBFT, and closed again', () => {
  const calls: string[] = []
  const machine = spiedMachine(calls)
  const options = { directory: 'data', isByzantine: true, checksum: crc32 }
  const open = (): Storage<null, never, unknown> => ({ ...machine.open(options), files: idleFiles })

  expect(() => standaloneMachine({ ...machine, open }, { options })).toThrow('does not work with the pbft engine')
  expect(calls).toEqual(['close'])
})

/** A machine whose state is the time and a random number of its last command. */
const timeAndRandom = {
  version: 1,
  initial: (): readonly number[] => [],
  apply: (_: readonly number[], __: null, { now, random }: CommandContext) => [now, random()],
}

test('the time never goes backward, also after a snapshot, and the random numbers never change', () => {
  const log = new Log(versioned(timeAndRandom)).upgrade(1)
  const copy = new Log(versioned(timeAndRandom))
  log.command(null, 5000)
  log.copyTo(copy)

  // This command has an earlier time than the previous one.
  for (const each of [log, copy]) each.command(null, 4000)

  expect(copy.machine.state.storage.state).toEqual(log.machine.state.storage.state)
  // The random number is pinned, because a later release must draw the same one when it replays this log.
  expect(log.machine.state.storage.state).toEqual([5000, 0.425253642257303])

  // The time ends at the latest one that a `Date` can hold.
  expect(log.command(null, Number.MAX_SAFE_INTEGER)).toMatchObject({ answer: [8.64e15, expect.any(Number)] })
})

test('a log of another kind of machine halts the member before it has a state', () => {
  const log = new Log(versioned(timeAndRandom))

  log.apply({ type: 'upgrade', version: 1, time: 0, kind: 'sqlite' })

  expect(log.halts).toMatchObject([{ code: 'incompatible', message: expect.stringContaining('a sqlite machine') }])
  expect(log.machine.state.kind).toBeUndefined()
})

test('a snapshot of an unsupported version halts the member, and is not reported as damaged', () => {
  const log = new Log(versioned(timeAndRandom)).upgrade(1)
  log.command(null)

  for (const machine of [{ initial: () => 0, apply: () => 0 }, versioned({ ...timeAndRandom, version: 2 })]) {
    const other = new Log(machine)
    log.copyTo(other)
    expect(other.halts).toMatchObject([{ code: 'incompatible' }])
    expect(other.machine.state.commands).toBe(0)
  }
})

test.each<[string, () => unknown]>([
  ['returns nothing', () => undefined],
  ['is async', async () => []],
  ['returns a state that cannot be stored', () => [Number.NaN]],
])('a migration that %s leaves the state and the version unchanged', (_, migrate) => {
  const previous = versioned(timeAndRandom)
  const log = new Log(
    versioned({ ...timeAndRandom, version: 2, previous, migrate: migrate as () => number[] }),
  ).upgrade(1)
  log.command(null)
  const { state } = log.machine.state.storage

  log.upgrade(2)

  expect(log.machine.state.version).toBe(1)
  expect(log.machine.state.storage.state).toEqual(state)
  expect(log.command(null)).toMatchObject({ type: 'answer' })
})

test.each<[object, string]>([
  [{ version: 0 }, 'version must be a positive integer, not 0'],
  [{ version: 3, previous: versioned(timeAndRandom) }, 'version must be 2, because `previous` has version 1'],
  [{ previous: spiedMachine([]) }, 'previous must be a `Machine` or a result of `versioned`'],
  [{ snapshot: () => [] }, 'define both `snapshot` and `restore`'],
])('`versioned` explains an invalid definition: %#', (change, message) => {
  expect(() => versioned({ ...timeAndRandom, ...change })).toThrow(message)
})
