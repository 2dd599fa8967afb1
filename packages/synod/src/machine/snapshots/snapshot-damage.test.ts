import { expect, test } from 'vitest'
import { adder, SessionLog } from '../../../test/fixtures/replicate/session-log.ts'
import { Malformed, Writer, type SnapshotSink } from '../../core/index.ts'

// Goal: a damaged snapshot is rejected, and leaves the state unchanged. The state of the machine `adder` is the sum of
// its commands, which are applied as `log.command(session, sequence, command)`.

test('a truncated snapshot is rejected, and leaves the state unchanged', () => {
  const source = new SessionLog(adder)
  source.command(source.open(), 1, 5)
  const target = new SessionLog(adder)
  target.command(target.open(), 1, 2)

  const snapshot = source.machine.snapshot()
  const bytes: number[] = []
  for (let piece = snapshot.next(); piece !== undefined; piece = snapshot.next()) bytes.push(...piece)

  const sink = target.machine.install()
  const endMarkerBytes = 4
  sink.write(Uint8Array.from(bytes.slice(0, -endMarkerBytes)))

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
  // A snapshot is a series of texts: the head, the state, and an empty one at the end.
  const out = new Writer()
  for (const text of [JSON.stringify(givenHead), '7', '']) out.text(text)

  const sink = log.machine.install()
  sink.write(out.written)
  sink.finish()
}

test.each([
  { why: 'is null', invalid: null },
  { why: 'has a format number that cannot be printed', invalid: { ...head, v: { toString: 0 } } },
  { why: 'has a string as a counter', invalid: { ...head, commands: '1' } },
  { why: 'has an effect that is not a pair', invalid: { ...head, effects: [0] } },
  {
    why: 'has null as an outcome',
    invalid: { ...head, sessions: [{ number: 1, member: 'a', opening: 0, lowest: 1, outcomes: [[1, null]] }] },
  },
  { why: 'lacks the digest reports', invalid: { ...head, digests: { next: 1 } } },
])('a snapshot whose head $why is rejected, and leaves the state as it was', ({ invalid }) => {
  const log = new SessionLog(adder)

  expect(() => install(log, invalid)).toThrow(Malformed)
  expect(log.state).toBe(0)

  // The same snapshot with the valid head is accepted.
  install(log, head)
  expect(log.state).toBe(7)
})
