import { expect, test } from 'vitest'
import { commandWith, entryOf, standaloneMachine } from '../../test/fixtures/replicate/standalone-machine.ts'
import { Malformed, Writer, type SnapshotSink } from '../core/index.ts'
import { encodeValue, reply, type ReplicatedMachine, sessionsMax } from './index.ts'
import type { Machine, Operation, Outcome } from './index.ts'

// Goal: sessions, effects and digests are replicated along with the user's state, including through snapshots. Method:
// apply encoded operations to one machine.
//
// A member opens a _session_, and numbers its commands in it, so that a retry is recognized. The calls below read
// `log.command(session, sequence, command)`. The outcome is undefined for a command that the session no longer accepts.
//
// A machine's `apply` returns the new state, which is also the command's answer. It may instead return
// `reply(state, answer, effects)`. Effects are numbered from 1, and kept until they are recorded as `performed`.

/** Applies each operation to one machine, as its own log entry. */
class Log<State, Command, Result> {
  readonly machine: ReplicatedMachine
  private index = 0

  constructor(machine: Machine<State, Command, Result>) {
    this.machine = standaloneMachine(machine)
  }

  get state(): State {
    return this.machine.state.storage.state as State
  }

  apply(operation: Operation): { outcome: Outcome | undefined; session: number } | undefined {
    let applied: { outcome: Outcome | undefined; session: number } | undefined
    const context = {
      applied: (outcome: Outcome | undefined, session: number) => (applied = { outcome, session }),
      readable: () => undefined,
      failed: () => undefined,
    }
    this.index++
    this.machine.apply(this.index, entryOf(operation), [context])
    return applied
  }

  /** Opens a session for a member's start with the number `opening`, and returns the session's number. */
  open(member = 'a', opening = 1): number {
    return this.apply({ type: 'open', member, opening })?.session ?? 0
  }

  /**
   * Applies a command that is not _strict_, as the earliest builds propose it. `lowest` is the sequence number of the
   * oldest command that its proposer still waits for.
   */
  command(session: number, sequence: number, command: unknown, lowest = 1): Outcome | undefined {
    return this.apply(commandWith({ session, sequence, lowest, text: JSON.stringify(command) }))?.outcome
  }

  /** Applies a _strict_ command, the usual kind: it may have values beyond JSON, and `apply` is checked for mistakes. */
  strict(session: number, sequence: number, command: unknown): Outcome | undefined {
    const text = encodeValue(command, 'command')
    return this.apply(commandWith({ session, sequence, text, isStrict: true }))?.outcome
  }

  /** Restores a snapshot of this machine into another one, in chunks of this size. */
  copyTo(other: Log<State, Command, Result>, partBytes: number): void {
    const source = this.machine.snapshot()
    const sink = other.machine.install()
    for (let piece = source.next(); piece !== undefined; piece = source.next())
      for (let at = 0; at < piece.length; at += partBytes) sink.write(piece.subarray(at, at + partBytes))
    source.close()
    sink.finish()
  }
}

const adder: Machine<number, number, number> = {
  initial: () => 0,
  apply: (sum, add) => {
    if (add < 0) throw new RangeError('less than nothing')
    return sum + add
  },
}

test('pitfall G1: a retried command gets its first response, and changes nothing', () => {
  const log = new Log(adder)
  const session = log.open()
  expect(log.command(session, 1, 5)).toEqual({ type: 'answer', answer: 5 })
  expect(log.command(session, 2, 1)).toEqual({ type: 'answer', answer: 6 })

  // A retry gets the first result.
  expect(log.command(session, 1, 5)).toEqual({ type: 'answer', answer: 5 })

  // A rejection is repeated too.
  const thrown = { type: 'thrown', name: 'RangeError', message: 'less than nothing' }
  expect(log.command(session, 3, -1)).toEqual(thrown)
  expect(log.command(session, 3, -1)).toEqual(thrown)

  // Once the proposer waits for no command below 4, a late copy is not applied.
  const lowest = 4
  log.command(session, 4, 0, lowest)
  expect(log.command(session, 2, 1)).toBeUndefined()
  expect(log.state).toBe(6)
})

test('pitfall G1: an expired session applies nothing, and the least recently used one expires first', () => {
  const log = new Log(adder)
  const first = log.open('a')
  const second = log.open('b')
  for (let more = 2; more < sessionsMax; more++) log.open(`m${more}`)

  // Using the first session makes the second one the least recently used.
  log.command(first, 1, 1)
  log.open('c')

  expect(log.command(second, 1, 10)).toBeUndefined()
  expect(log.command(first, 2, 1)).toEqual({ type: 'answer', answer: 2 })
  expect(log.machine.state.sessions.count).toBe(sessionsMax)
})

test('a restart closes the previous session, and a delayed operation from before it opens none', () => {
  const log = new Log(adder)
  const before = log.open('a', 1)
  const other = log.open('b', 1)

  const now = log.open('a', 2)
  const late = log.open('a', 1)

  expect([before, late].map((session) => log.command(session, 1, 1))).toEqual([undefined, undefined])
  expect([now, other].map((session) => log.command(session, 1, 1)?.type)).toEqual(['answer', 'answer'])
  expect(log.machine.state.sessions.count).toBe(2)
})

test.each([1, 7, 100_000])('a snapshot in parts of %i bytes has sessions, effects and state', (partBytes) => {
  const long = 'x'.repeat(20_000)
  const machine: Machine<Map<string, number>, string, unknown, [string, number]> = {
    initial: () => new Map(),
    apply: (map, name) => reply(new Map([...map, [name, map.size]]), name, [{ greet: name }]),
    snapshot: (map) => map,
    restore: (pieces) => new Map(pieces),
  }
  const log = new Log(machine)
  const copy = new Log(machine)
  const session = log.open()
  for (const [at, name] of ['é', 'b', long].entries()) log.command(session, at + 1, name)
  // Each command has requested an effect. Only the first is performed.
  log.apply({ type: 'performed', effect: 1 })

  log.copyTo(copy, partBytes)

  expect(copy.state).toEqual(log.state)
  expect([...copy.machine.state.effects]).toEqual([
    [2, { greet: 'b' }],
    [3, { greet: long }],
  ])

  // The copy recognizes retries.
  expect(copy.command(session, 2, 'b')).toEqual({ type: 'answer', answer: 'b' })
  // Only short responses are kept in snapshots.
  expect(copy.command(session, 3, long)).toEqual({ type: 'forgotten' })

  // Both give the next session the same number, and the retries have added nothing.
  expect(copy.open()).toBe(log.open())
  expect(copy.state.size).toBe(3)
})

// The snapshot lacks its last four bytes, which mark the end.
test('a truncated snapshot is rejected, and leaves the state unchanged', () => {
  const source = new Log(adder)
  source.command(source.open(), 1, 5)
  const target = new Log(adder)
  target.command(target.open(), 1, 2)

  const snapshot = source.machine.snapshot()
  const bytes: number[] = []
  for (let piece = snapshot.next(); piece !== undefined; piece = snapshot.next()) bytes.push(...piece)

  const sink = target.machine.install()
  sink.write(Uint8Array.from(bytes.slice(0, -4)))

  expect(() => sink.finish()).toThrow(Malformed)
  expect(target.state).toBe(2)
})

/** A valid _head_, which is the JSON with Synod's own counters at the start of a snapshot. */
const head = {
  v: 1,
  commands: 1,
  lastSession: 0,
  sessions: [],
  lastEffect: 0,
  effects: [],
  digests: { next: 1, reports: [] },
}

/** Installs a snapshot with this head, and with the state 7. */
function install(log: { readonly machine: { install(): SnapshotSink } }, givenHead: unknown): void {
  // A snapshot is a series of texts: the head, the state, and an empty one at the end. `control` is the writer's buffer.
  const out = new Writer()
  for (const text of [JSON.stringify(givenHead), '7', '']) out.text(text)

  const sink = log.machine.install()
  sink.write(out.control.subarray(0, out.length))
  sink.finish()
}

test.each([
  null,
  { ...head, v: { toString: 0 } },
  { ...head, commands: '1' },
  { ...head, effects: [0] },
  { ...head, sessions: [{ number: 1, member: 'a', opening: 0, lowest: 1, outcomes: [[1, null]] }] },
  { ...head, digests: { next: 1 } },
])('a snapshot with the head %j is rejected, and leaves the state as it was', (invalid) => {
  const log = new Log(adder)

  expect(() => install(log, invalid)).toThrow(Malformed)
  expect(log.state).toBe(0)

  install(log, head)
  expect(log.state).toBe(7)
})

// A state must be _plain_, that is, JSON must preserve it. Each row has the expected error, and a state that is not.
test.each<[string, unknown]>([
  ['state is undefined', undefined],
  ['state.jobs[0].at is an object of the class Date', { jobs: [{ at: new Date(0) }] }],
  ['state.jobs[1] is NaN', { jobs: [1, Number.NaN, 3] }],
  ['state.jobs[2] is undefined', { jobs: [1, 2, undefined] }],
  ['state.sum is a bigint', { jobs: [], sum: 1n }],
  ['state is an object of the class Promise', Promise.resolve({ jobs: [] })],
])('a command is rejected, and the state kept, if afterwards %s', (why, state) => {
  const good = { jobs: [1, 2, 3] }
  const apply = (_: unknown, next: 'good' | 'bad'): unknown => (next === 'good' ? good : state)
  const log = new Log({ initial: (): unknown => good, apply })
  const session = log.open()

  const outcome = log.command(session, 1, 'bad')

  expect(outcome).toMatchObject({ type: 'thrown', name: 'NotPlain', message: expect.stringContaining(why) })
  expect(log.state).toBe(good)

  expect(log.command(session, 2, 'good')).toMatchObject({ type: 'answer' })
})

test('a state built from parts of the previous one is plain', () => {
  const a = { n: 1 }
  const b = { n: 2 }
  const c = { n: 3 }
  // Command i sets the state to `states[i]`. The shared objects are dropped, reordered and added again.
  const states = [[a, b, c], [b, c], [c, b], [c, a, b], [{ n: 4, less: undefined }], [], null, 'text', [null]]
  const log = new Log({ initial: (): unknown => [a], apply: (_: unknown, i: number) => states[i] })
  const session = log.open()

  for (const i of states.keys()) expect(log.command(session, i + 1, i)).toMatchObject({ type: 'answer' })
})

test('an effect that a snapshot would change is refused like an error of `apply`', () => {
  const log = new Log({ initial: () => 0, apply: (sum: number) => reply(sum + 1, sum, [{ at: new Date(0) }]) })

  expect(log.command(log.open(), 1, 1)).toMatchObject({ type: 'thrown', name: 'NotPlain' })
  expect([log.state, log.machine.state.effects.size]).toEqual([0, 0])
})

// A _rich_ value is one beyond JSON, such as a Set, a Date or a bigint.
test('rich results and effects survive a snapshot, but only those of strict commands', () => {
  const machine = {
    initial: () => 0,
    apply: (sum: number, { at, mail }: { at: Date | number; mail: boolean }) =>
      reply(sum + 1, new Set([at]), mail ? [{ at, cents: 5n }] : []),
  }
  const log = new Log(machine)
  const copy = new Log(machine)
  const at = new Date(7)
  const session = log.open()
  log.strict(session, 1, { at, mail: true })
  log.command(session, 2, { at: 7, mail: false })

  log.copyTo(copy, 5)

  expect([...copy.machine.state.effects.values()]).toEqual([{ at, cents: 5n }])
  // Retries get the stored outcomes. The second command was not strict, so its Set was left out of the snapshot.
  expect(copy.command(session, 1, null)).toMatchObject({ type: 'answer', answer: new Set([at]) })
  expect(copy.command(session, 2, null)).toEqual({ type: 'forgotten' })
})

type Hits = { readonly hits: number; readonly list: number[] }
const noHits = (): Hits => ({ hits: 0, list: [] })
const ownSnapshotFormat = { snapshot: (state: unknown) => [state], restore: ([state]: readonly unknown[]) => state }

/** Each row has a part of the expected error, and a mistaken `apply`. The last two modify the frozen state. */
const mistakes: [string, (state: Hits) => unknown][] = [
  ['must not be async', async (state) => state],
  ['must not be async', async () => Promise.reject(new Error('not left unhandled'))],
  ['`apply` returned undefined', () => undefined],
  ['seem to be swapped', (state) => reply('ok', { ...state, hits: 1 })],
  ['seem to be swapped', (state) => reply({ ok: true }, state)],
  ['read only property', (state) => Object.assign(state, { hits: 1 })],
  ['not extensible', (state) => ({ ...state, hits: state.list.push(1) })],
]

test.each(mistakes)('a strict command is rejected, and the state kept, with the error "%s"', (why, apply) => {
  for (const format of [{}, ownSnapshotFormat]) {
    const log = new Log({ initial: noHits, apply, ...format })
    const outcome = log.strict(log.open(), 1, null)

    expect(outcome).toMatchObject({ type: 'thrown', message: expect.stringContaining(why) })
    expect(log.state).toStrictEqual(noHits())
  }
})

test.each<[string, unknown]>([
  ['state.hits is undefined', { hits: undefined, list: [] }],
  ['state.hits is -0', { hits: -0, list: [] }],
  ['state.list[0] is -0', { hits: 0, list: [-0] }],
  ['state.hits is NaN', { hits: Number.NaN, list: [] }],
])('a strict command is rejected if afterwards %s', (why, next) => {
  const log = new Log({ initial: (): unknown => ({ hits: 0, list: [0] }), apply: () => next })

  expect(log.strict(log.open(), 1, null)).toMatchObject({ name: 'NotPlain', message: expect.stringContaining(why) })
})

test('a Map in the state cannot be modified by a strict command', () => {
  const log = new Log({
    initial: () => new Map<string, number>(),
    apply: (map: Map<string, number>, isCopied: boolean) => (isCopied ? new Map(map) : map).set(`${map.size}`, 1),
    snapshot: (map) => [[...map]],
  })
  const session = log.open()

  const outcomes = [true, false, true].map((isCopied, i) => log.strict(session, i + 1, isCopied))

  expect(outcomes.map((outcome) => outcome?.type)).toEqual(['answer', 'thrown', 'answer'])
  expect(log.state.size).toBe(2)
})

test('commands of an earlier release keep their outcomes, and a restored member accepts the same strict ones', () => {
  const machine = {
    initial: (): { hits: number; note?: undefined } => ({ hits: 0 }),
    apply: (state: { hits: number; note?: undefined }, isInPlace: boolean) =>
      isInPlace ? Object.assign(state, { hits: state.hits + 1, note: undefined }) : { ...state, hits: state.hits + 1 },
  }
  const log = new Log(machine)
  const copy = new Log(machine)
  const session = log.open()
  const inPlace = true
  const byCopy = false

  // An earlier release's command may change the state in place. It adds an undefined field, which the copy lacks.
  expect(log.command(session, 1, inPlace)?.type).toBe('answer')
  log.copyTo(copy, 100)

  for (const member of [log, copy]) {
    expect(member.strict(session, 2, byCopy)?.type).toBe('answer')
    expect(member.strict(session, 3, inPlace)?.type).toBe('thrown')
    expect(member.command(session, 4, inPlace)?.type).toBe('answer')
    expect(member.state).toStrictEqual({ hits: 3, note: undefined })
  }
})
