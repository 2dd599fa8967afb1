import { expect, test } from 'vitest'
import { commandWith, entryAt, standaloneMachine } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { crc32, joinBytes, Malformed } from '../../core/index.ts'
import { HeadRecords } from '../head-records.ts'
import { newestLevel } from '../log/levels.ts'
import type { CommandOperation, Operation } from '../log/operations.ts'
import type { MachineParts, ReplicatedMachine } from '../replicated-machine.ts'
import type { Outcome } from '../outcome.ts'
import type { CommandContext } from '../command-context.ts'
import { encodeValue } from '../values.ts'
import { versioned } from '../versioned.ts'
import { systemLimits } from './limits.ts'
import { outcomeText, parseOutcome } from './outcome-text.ts'
import { SystemState } from './system-state.ts'

// Beside the user's data, the replicated state has a _system state_ of four parts:
//
// - Idempotency _keys_. A command that repeats a key gets the first outcome, until the key's _retention_ has passed.
// - The outcomes of _clients'_ calls, by which a retry is recognized.
// - _Timers_, which are commands scheduled for later. A timer is pending until it fires, failed if its command has
//   thrown, and waiting while some member's code lacks its command.
// - The _events_ that commands emit for subscribers.
//
// Goal: each part follows its rules, also at its limits. Method: apply log operations directly to a machine, without a
// member. The cluster _level_ is a number that says which release's rules are in force. By default it is the newest.

/** Tells the test's machine what to do. Its state is a text. A command appends `add`, and returns the new text. */
interface Command {
  readonly add?: string
  /** A timer's name, time and command. */
  readonly schedule?: readonly [string, number, Command]
  readonly cancel?: string
  readonly emit?: string
  readonly fails?: true
  /** Requests an _effect_, which is an action outside the cluster. Each effect gets a numeric ID. */
  readonly effect?: string
}

let lastContext: CommandContext | undefined
const definition = versioned({
  version: 1,
  initial: () => '',
  apply(text: string, { add = '', schedule, cancel, emit, fails, effect }: Command, context) {
    lastContext = context
    if (schedule) context.schedule(...schedule)
    if (cancel !== undefined) context.cancel(cancel)
    if (emit !== undefined) context.emit(emit)
    if (effect !== undefined) context.effect(effect as never)
    if (fails) throw new Error(`failed after "${text}"`)
    return text + add
  },
})

/** A machine that is ready for commands. Idempotency keys are retained for 100 ms. */
class TestMachine {
  readonly machine: ReplicatedMachine
  private index = 0

  constructor(parts: Partial<MachineParts> = {}, level = newestLevel) {
    this.machine = standaloneMachine(definition, parts)

    // Do what a new cluster does: raise its level, switch to version 1 of the machine, and open the session in which
    // member a numbers its commands.
    if (level > 0) this.perform({ type: 'raise', level })
    this.perform({ type: 'upgrade', version: 1, time: 0, kind: 'plain' })
    this.perform({ type: 'open', member: 'a', opening: 1 })

    // From level 2 on, the cluster has one retention for all keys. Before that, each key brings its own.
    if (this.machine.state.rules.sharedKeyRetention) this.retain(100, 0)
  }

  /** At `time`, sets the retention of all keys. */
  retain(retention: number, time: number): void {
    this.perform({ type: 'retainKeys', retention, time })
  }

  /** The names in each table of timers. */
  get timers(): Record<string, string[]> {
    const { pending, waiting, failed } = this.machine.state.system.timers
    const namesIn = (table: typeof pending): string[] => table.find(Infinity).map(({ name }) => name)
    return { pending: namesIn(pending), waiting: namesIn(waiting), failed: namesIn(failed) }
  }

  perform(operation: Operation): Outcome | undefined {
    let outcome: Outcome | undefined
    const context = {
      applied: (result: Outcome | undefined) => void (outcome = result),
      readable() {},
      failed() {},
    }

    this.index++
    this.machine.apply(this.index, entryAt(this.levelFor(operation), operation), [context])
    return outcome
  }

  /** The level whose encoding is used. `commandWith` builds commands in an older form, which only level 1 encodes. */
  private levelFor({ type }: Operation): number {
    return type === 'command' ? 1 : Math.max(1, this.machine.state.level)
  }

  /** Returns the result, the error's message, or the code of any other outcome. */
  run(command: Command, fields: Partial<CommandOperation> = {}): unknown {
    // Each command has a new sequence number, so the session never takes it for a retry.
    const numbers = { session: 1, sequence: this.index, lowest: this.index, time: 0 }
    const outcome = this.perform(commandWith({ text: JSON.stringify(command), ...numbers, ...fields }))

    if (outcome?.type === 'answer') return outcome.answer
    if (outcome?.type === 'thrown') return outcome.message
    if (outcome?.type === 'refused') return outcome.code
    return outcome?.type
  }

  /** Fires the earliest timer if it is due, and returns the state. */
  fire(time: number): unknown {
    this.perform({ type: 'fire', time, isAmongDialects: false })
    return this.machine.state.storage.state
  }

  /** The checksum of the state, which members would compare. */
  get sum(): number | undefined {
    this.machine.digests.begin(0)
    return this.machine.digests.step()?.sum
  }
}

/** Reads a snapshot of the machine, or the given source such as a backup, to its end. */
function bytesOf({ machine }: TestMachine, source = machine.snapshot()): Uint8Array {
  const chunks: Uint8Array[] = []
  for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) chunks.push(chunk)
  return joinBytes(chunks)
}

/** Replaces the machine's state with a snapshot or a backup. */
function install({ machine }: TestMachine, bytes: Uint8Array): void {
  const sink = machine.install()
  // An odd size, so that the parts end anywhere within the snapshot's texts.
  for (let at = 0; at < bytes.length; at += 97) sink.write(bytes.subarray(at, at + 97))
  sink.finish()
}

/**
 * Pass the result to `run` to give the command an idempotency key, and propose it at `time`. `fingerprint` stands for
 * the proposer's hash of the command.
 */
const key = (name: string, time = 0, fingerprint = 0) => ({ key: { name, fingerprint, time, retention: 100 } })

/**
 * Pass the result to `run` to make the command call number `sequence` of the client `id`. `since` is how many commands
 * the cluster had applied, as far as the client knew, when it first sent the call. `lowest` is the oldest call that the
 * client still waits for.
 */
const call = (id: string, sequence: number, since: number, lowest = 1) => ({ client: { id, sequence, lowest, since } })

/** A machine with lower limits. Those whose names end in `Length` count characters. */
const limited = (limits: object) => new TestMachine({ limits: { ...systemLimits, ...limits } })

/** The setting of a machine that is replicated by PBFT, whose members may lie. */
const byzantine = { options: { directory: undefined, isByzantine: true, checksum: crc32 } }

test.each([{}, byzantine])(
  'a key keeps its first outcome for its retention, and refuses another command: %#',
  (parts) => {
    const subject = new TestMachine(parts)

    expect(subject.run({ fails: true }, key('bad'))).toBe('failed after ""')
    expect(subject.run({ add: 'a' }, key('k'))).toBe('a')
    expect(subject.run({ add: 'b' }, key('other', 99))).toBe('ab')

    // Just before the retention ends, the same command gets its first outcome, even with white space around its text.
    expect(subject.run({}, { ...key('k', 99), text: ' {"add":"a"}\t' })).toBe('a')

    // Another command is refused. Normally its fingerprint gives it away. Under PBFT a lying member could copy the
    // first fingerprint, so the command must be refused even then.
    const fingerprint = parts === byzantine ? 0 : 1
    expect(subject.run({ add: 'b' }, key('k', 99, fingerprint))).toBe('key-reused')

    // A rejection is kept too. If the command ran again, its message would have the state "ab".
    expect(subject.run({ fails: true }, key('bad', 99))).toBe('failed after ""')

    // After the retention, the command runs again, and the expired key "bad" is removed.
    expect(subject.run({ add: 'a' }, key('k', 100))).toBe('aba')
    expect(subject.machine.state.system.keys.size).toBe(2)
  },
)

test('a full table of keys refuses new ones, and a large result is not applied twice', () => {
  // One key fills the table.
  const subject = limited({ keysLength: 1 })
  const large = { add: 'x'.repeat(20_000) }

  expect(subject.run(large, key('k'))).toHaveLength(20_000)
  expect(subject.run({ add: 'b' }, key('new', 99))).toBe('too-many-keys')
  // The result was too long to be stored, but the key still knows that the command was applied.
  expect(subject.run(large, key('k', 99))).toBe('forgotten')
  expect(subject.run({ add: 'b' }, key('new', 100))).toHaveLength(20_001)
})

test('a lower retention frees a full table at once, and keeps the keys that are younger', () => {
  // Two keys fill the table.
  const subject = limited({ keysLength: 25 })
  subject.run({ add: 'a' }, key('old', 0))
  subject.run({ add: 'b' }, key('young', 40))
  expect(subject.run({ add: 'c' }, key('new', 50))).toBe('too-many-keys')

  // At time 50, lower the retention to 20. The old key has then expired, and the young one expires at 60.
  subject.retain(20, 50)

  expect(subject.run({ add: 'c' }, key('new', 50))).toBe('abc')
  expect(subject.run({ add: 'b' }, key('young', 59))).toBe('ab')
  expect(subject.run({ add: 'b' }, key('young', 60))).toBe('abcb')
})

test('a key from level 1 expires as it was stored, or one retention after the cluster has set that', () => {
  const subject = new TestMachine({}, 1)
  subject.run({ add: 'a' }, key('early', 0))
  subject.run({ add: 'b' }, key('late', 80))

  // At level 1, the keys were stored to expire at 100 and 180. At time 90, the cluster sets a retention of 20 for all
  // keys. The early key still expires at 100, and the late one now at 90 + 20.
  subject.perform({ type: 'raise', level: 2 })
  subject.retain(20, 90)

  expect(subject.run({ add: 'a' }, key('early', 99))).toBe('a')
  expect(subject.run({ add: 'a' }, key('early', 100))).toBe('aba')
  expect(subject.run({ add: 'b' }, key('late', 109))).toBe('ab')
  expect(subject.run({ add: 'b' }, key('late', 110))).toBe('abab')
})

test('a call of a client is applied once, even after its outcome was dropped or its client evicted', () => {
  const subject = limited({ clients: 1 })
  // Each call appends its client's ID to the state.
  const add = (id: string, { sequence = 1, since = 0, lowest = 1 }) =>
    subject.run({ add: id }, call(id, sequence, since, lowest))

  // A retry gets the stored result.
  expect(add('a', { sequence: 1 })).toBe('a')
  expect(add('a', { sequence: 1 })).toBe('a')

  // The client no longer waits for call 1, so its outcome is dropped.
  expect(add('a', { sequence: 2, since: 2, lowest: 2 })).toBe('aa')
  expect(add('a', { sequence: 1 })).toBe('expired')

  // There is room for one client, so b evicts a. The machine no longer knows whether a's call 2 was applied.
  expect(add('b', { sequence: 1 })).toBe('aab')
  expect(add('a', { sequence: 2, since: 2 })).toBe('expired')

  // A call that was first sent after all of the evicted client's commands cannot be a retry, and is applied.
  expect(add('a', { sequence: 3, since: 3 })).toBe('aaba')
  // Client a is known again, but its old call stays refused.
  expect(add('a', { sequence: 2, since: 2 })).toBe('expired')
  // So is a call that claims to have seen more commands than there have been.
  expect(add('a', { sequence: 4, since: 99 })).toBe('expired')
})

test('timers fire once, in order and never early, unless they are replaced or cancelled', () => {
  const subject = new TestMachine()
  const appendAt = (name: string, time: number) => subject.run({ schedule: [name, time, { add: name }] })
  appendAt('c', 1)
  appendAt('a', 9.5)
  appendAt('x', 2)
  appendAt('b', 10)

  // Timer c is replaced, x is cancelled, one timer sets itself again, and one fails.
  appendAt('c', 20)
  subject.run({ cancel: 'x', schedule: ['again', 30, { schedule: ['again', 40, { add: 'd' }] }] })
  subject.run({ schedule: ['bad', 15, { fails: true }] })

  // Each step fires at most one timer.
  const steps = [
    { time: 9, state: '' },
    { time: 10, state: 'a' },
    { time: 10, state: 'ab' },
    { time: 10, state: 'ab' },
    { time: 20, state: 'ab' }, // The timer "bad" fails.
    { time: 20, state: 'abc' },
    { time: 30, state: 'abc' }, // The timer "again" sets itself for 40.
    { time: 39, state: 'abc' },
    { time: 99, state: 'abcd' },
    { time: 99, state: 'abcd' },
  ]

  expect(steps.map(({ time }) => ({ time, state: subject.fire(time) }))).toEqual(steps)
})

/** Sets and fires one failing timer for each letter of `names`. */
function failTimers(subject: TestMachine, names: string): TestMachine {
  for (const name of names) {
    subject.run({ schedule: [name, 1, { fails: true }] })
    subject.fire(1)
  }
  return subject
}

test('a failed timer is kept until it is retried, dropped, replaced or cancelled', () => {
  const subject = failTimers(new TestMachine(), 'abcde')

  // Retrying makes a pending again. Then b is replaced, c is cancelled, and d is dropped. Dropping does not affect a,
  // because it is pending by then.
  const retried = subject.perform({ type: 'retryTimers', names: ['a', 'unknown'] })
  subject.run({ schedule: ['b', 9, {}], cancel: 'c' })
  subject.perform({ type: 'dropTimers', names: ['a', 'd'] })

  expect(retried).toMatchObject({ answer: ['a'] })
  expect(subject.timers).toEqual({ pending: ['a', 'b'], waiting: [], failed: ['e'] })
})

test('at level 1, a failed timer is deleted', () => {
  expect(failTimers(new TestMachine({}, 1), 'a').timers).toEqual({ pending: [], waiting: [], failed: [] })
})

// Either limit has room for two of the three failed timers.
test.each([{ failedTimers: 2 }, { failedTimersLength: 30 }])(
  'the oldest failure is dropped at the limit %o',
  (limit) => {
    expect(failTimers(limited(limit), 'abc').timers).toMatchObject({ failed: ['b', 'c'] })
  },
)

test('a timer does not fire in another version than the leader has checked', () => {
  const subject = new TestMachine()
  subject.run({ schedule: ['t', 1, {}] })

  // The timer is due, but the leader has checked it for version 0, and the machine has version 1.
  subject.perform({ type: 'fireInVersion', version: 0, time: 1, isAmongDialects: false })

  expect(subject.timers).toMatchObject({ pending: ['t'] })
})

test('failed and waiting timers are in digests, snapshots and backups', () => {
  const subject = failTimers(new TestMachine(), 'f')

  // These two timers have commands of the form [name, input]. The command of w is named "gone", whereas p has that word
  // only as its input. They go straight into the table, whose rows also have a field `unchecked`.
  const { timers } = subject.machine.state.system
  timers.schedule({ name: 'w', time: 1, value: encodeValue(['gone', 5n], 'command'), unchecked: '' })
  timers.schedule({ name: 'p', time: 1, value: '["kept","gone"]', unchecked: '' })
  const sumAtFirst = subject.sum

  // Make the timers with the command "gone" wait, and restore a backup of that state on another machine.
  subject.perform({ type: 'suspendTimers', command: 'gone' })
  const sumWithWaitingTimer = subject.sum
  const copy = new TestMachine()
  install(copy, bytesOf(subject, subject.machine.backup()))

  subject.perform({ type: 'dropTimers', names: ['f'] })
  const sumWithoutFailedTimer = subject.sum

  expect(new Set([sumAtFirst, sumWithWaitingTimer, sumWithoutFailedTimer]).size).toBe(3)
  expect(copy.sum).toBe(sumWithWaitingTimer)
  expect(copy.timers).toEqual({ pending: ['p'], waiting: ['w'], failed: ['f'] })
})

test('effect IDs jump once in each lineage, and the records have the effects on both sides', () => {
  // A restore from a backup loses the newest effects, whose IDs must not be used again. So each restore begins a new
  // _lineage_, and the first operation that names the lineage makes the IDs jump to 1000 times its time.
  const subject = new TestMachine()
  const enter = (lineage: string, time: number) => subject.perform({ type: 'inputs', time, seed: '', lineage })
  subject.run({ effect: 'pending' })

  enter('restored', 2e12)
  subject.run({ effect: 'first' })

  // The IDs do not jump again for the same lineage, even after the state was reloaded from a snapshot.
  install(subject, bytesOf(subject))
  enter('restored', 3e12)
  subject.run({ effect: 'second' })

  // A storage with its own files saves each pending effect as a record with the name `effect:ID`.
  const records = [...new HeadRecords().changes(subject.machine.state).keys()]
  expect(records.filter((name) => name.startsWith('effect:'))).toEqual(
    [1, 2e15 + 1, 2e15 + 2].map((id) => `effect:${id}`),
  )
})

test('a rejected command changes no timer and emits nothing', () => {
  const subject = new TestMachine()
  subject.run({ schedule: ['kept', 1, {}] })

  const { sum } = subject

  subject.run({ schedule: ['new', 1, {}], cancel: 'kept', emit: 'e', fails: true })

  expect(subject.sum).toBe(sum)
})

const setTimer = { schedule: ['t', 1, {}] } as const

test('a timer is rejected under PBFT', () => {
  expect(new TestMachine(byzantine).run(setTimer)).toContain('timers do not work with pbft')
})

test('an event is rejected at level 0', () => {
  expect(new TestMachine({}, 0).run({ emit: 'e' })).toContain('need a finalized upgrade')
})

test('a full table of timers refuses a new one, but lets a timer be replaced', () => {
  // One timer fills the table.
  const subject = limited({ timersLength: 1, commandLength: 100 })

  expect(subject.run(setTimer)).toBe('')
  expect(subject.run(setTimer)).toBe('')
  expect(subject.run({ schedule: ['u', 1, {}] })).toContain('too many timers')
})

test('an invalid time, an invalid name or too much data rejects the command', () => {
  // `commandLength` limits the timers and events that one command may request.
  const subject = limited({ timersLength: 1, commandLength: 100 })

  expect(subject.run({ schedule: ['t', NaN, {}] })).toContain('must be a valid Date')
  expect(subject.run({ cancel: '' })).toContain('1 to 256 characters')
  expect(subject.run({ emit: 'e'.repeat(100) })).toContain('split the command')
})

test('a context cannot be used after its command has returned', () => {
  new TestMachine().run({})

  expect(() => lastContext?.emit('late')).toThrow('only while its command runs')
})

test('a position is refused once its events are dropped, and in another history', () => {
  // A _position_ identifies an event by its count, and by a hash of all events so far and their times.
  //
  // `small` emits twelve events, but has room only for the newest six. `diverged` keeps all of its events. Its first
  // eight are the same, the next three have other times, and it lacks the twelfth.
  const small = limited({ eventsLength: 3000 })
  const diverged = new TestMachine()
  const positions = Array.from({ length: 12 }, (_, i) => {
    small.run({ emit: 'e'.repeat(500) }, { time: i })
    if (i < 11) diverged.run({ emit: 'e'.repeat(500) }, { time: i < 8 ? i : i + 1 })
    return small.machine.state.position
  })

  /** Asks a machine for the event after each of `positions`. Returns that event's position, or why it is refused. */
  const nextPositions = ({ machine }: TestMachine) =>
    positions
      .map((position) => machine.state.system.events.after(position))
      .map((events) => (typeof events === 'string' ? events : events[0]?.position))

  // Events 2 to 6 are gone, 7 to 12 are kept, and nothing follows the last.
  expect(nextPositions(small)).toEqual([...positions.slice(0, 5).fill('expired'), ...positions.slice(6), undefined])

  // The other machine continues within the shared events, and refuses the four positions beyond them.
  expect(nextPositions(diverged).slice(0, 7)).toEqual(positions.slice(1, 8))
  expect(nextPositions(diverged).slice(8)).toEqual(['foreign', 'foreign', 'foreign', 'ahead'])
})

test('the digest covers keys, clients, timers and events', () => {
  const runs: Parameters<TestMachine['run']>[] = [
    [{}],
    [{}, key('k')],
    [{}, call('c', 1, 0)],
    [{ emit: 'e' }],
    [{ emit: 'f' }],
    [{ schedule: ['t', 1, {}] }],
    [{ schedule: ['t', 2, {}] }],
    [{ schedule: ['t', 1, { add: '' }] }],
  ]

  const sums = runs.map((run) => {
    const subject = new TestMachine()
    subject.run(...run)
    return subject.sum
  })

  expect(new Set(sums).size).toBe(runs.length)
})

test('a state that is reloaded from snapshots or records stays identical to one that is not', () => {
  const limits = { clients: 3, eventsLength: 2000 }
  const steady = limited(limits)
  const fromSnapshots = limited(limits)
  const fromRecords = limited(limits)
  const subjects = [steady, fromSnapshots, fromRecords]

  // The system state consists of short texts, called pages. A storage with its own files saves each changed page as a
  // record. The test plays such a storage for the third machine, and `isSaved` turns on the tracking of changes.
  const { state } = fromRecords.machine
  const options = { ...state.system.options, isSaved: true }
  // The retention is not in any page, so it is carried over by hand.
  const { retention } = state.system.keys
  const clearSystem = (): void => {
    state.system = new SystemState(options)
    state.system.keys.retention = retention
  }
  clearSystem()

  const records = new Map<string, string | undefined>()
  const reloadFromRecords = (): void => {
    state.system.takeUnsaved(records)
    clearSystem()

    // Leave out the deleted pages, whose text is undefined. The reversal shows that the order does not matter.
    const saved = new Map<string, string>()
    for (const [name, text] of [...records].toReversed()) if (text !== undefined) saved.set(name, text)
    const steps = state.system.loadRecords(saved)
    while (steps.next().done !== true);
  }

  // Each round uses a new key, one of four clients, and one of 13 timers. A timer emits an event when it fires. So keys
  // expire, clients are evicted, and old events are dropped.
  for (let i = 1; i <= 100; i++) {
    const command = { schedule: [`t${i % 13}`, i + 5, { emit: 'é'.repeat(400) }] } as const
    for (const subject of subjects) {
      subject.run(command, {
        ...key(`k${i}`, 3 * i),
        ...call(`c${(i * i) % 7}`, i, subject.machine.state.commands, i >> 1),
      })
      subject.fire(i)
    }

    if (i % 9 === 0) {
      install(fromSnapshots, bytesOf(fromSnapshots))
      reloadFromRecords()
    }
  }

  // A truncated snapshot changes nothing.
  expect(() => install(fromSnapshots, bytesOf(steady).subarray(0, 3000))).toThrow(Malformed)

  const checksums = subjects.map((subject) => `${subject.sum} ${crc32(bytesOf(subject))}`)
  expect(new Set(checksums).size).toBe(1)
})

test('a backup omits the results of clients, and refuses their retries', () => {
  const subject = new TestMachine()
  subject.run({ add: 'a' }, call('c', 1, 0))

  // A backup has no sessions, so the member must open another one, which gets the number 2.
  install(subject, bytesOf(subject, subject.machine.backup()))
  subject.perform({ type: 'open', member: 'a', opening: 1 })

  expect(subject.run({ add: 'a' }, { ...call('c', 1, 0), session: 2 })).toBe('expired')
})

test('an outcome that cannot be encoded is stored without an error', () => {
  // The result has a getter that throws, and the error lacks a message.
  const answer = Object.defineProperty({}, 'x', { enumerable: true, get: () => JSON.parse('') })
  const outcomes = [
    { type: 'answer', answer },
    { type: 'thrown', name: 'Error' },
  ] as Outcome[]

  expect(outcomes.map((outcome) => parseOutcome(outcomeText(outcome)).type)).toEqual(['forgotten', 'thrown'])
})

test.each(['keys:0', 'timers:0', 'events:0', 'clients:1', 'other:0'])('a damaged page %s is refused', (name) => {
  expect(() => new TestMachine().machine.state.system.load(name, 'x\n')).toThrow(`cannot read the page ${name}`)
})
