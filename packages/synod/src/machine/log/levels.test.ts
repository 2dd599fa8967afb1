import { expect, test } from 'vitest'
import {
  commandWith,
  entryAt,
  entryOf,
  standaloneMachine,
} from '../../../test/fixtures/replicate/standalone-machine.ts'
import { joinBytes, type Halt } from '../../core/index.ts'
import { framed } from '../values/pieces.ts'
import type { ReplicatedMachine } from '../replicated-machine.ts'
import { newestLevel } from './levels.ts'

// The cluster _level_ selects the formats of the log and of snapshots, and a `raise` operation increases it.
//
// Goal: a snapshot keeps its level, and a release that does not know a level halts, instead of taking its data for
// damaged. Method: drive a state machine directly, without a member. `npm run upgrade` tests the real earlier releases.
//
// `apply` takes a log index, an entry, and the callers that wait for it, of which there are none here. `entryOf`
// encodes an operation as a log entry, and `entryAt(level, operation)` does so in the format of that level.

const adder = { initial: () => 0, apply: (sum: number, add: number) => sum + add }

/** A machine that has been raised to this level. If it halts, it adds the reason to `halts`. */
function machineAt(level: number, halts: Halt[] = []): ReplicatedMachine {
  const machine = standaloneMachine(adder, { halt: (reason) => void halts.push(reason) })
  machine.apply(1, entryOf({ type: 'raise', level }), undefined)
  return machine
}

function snapshotOf(machine: ReplicatedMachine): Buffer {
  const source = machine.snapshot()
  const chunks: Uint8Array[] = []
  for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) chunks.push(chunk)
  return Buffer.concat(chunks)
}

// A snapshot begins with a _head_, which names the version and the kind of its machine. From level 1 on, a decoy head
// in the old format (`v: 2`) precedes it. Under PBFT, members of 0.5.0 expect those very bytes.
test.each([
  { level: 1, kind: "newer Synod release's" },
  { level: 2, kind: "newer Synod release's level-2" },
])('a snapshot of level $level begins with the barrier that 0.5.0 writes', ({ level, kind }) => {
  const bytes = snapshotOf(machineAt(level))
  // A head is JSON, preceded by its length.
  const lengthBytes = 4
  const firstHead: unknown = JSON.parse(bytes.toString('utf8', lengthBytes, lengthBytes + bytes.readUInt32LE()))
  expect(firstHead).toMatchObject({ v: 2, version: Number.MAX_SAFE_INTEGER, kind })

  // This release skips that head, even if the snapshot arrives byte by byte.
  const copy = standaloneMachine(adder)
  const sink = copy.install()
  for (const byte of bytes) sink.write(Uint8Array.of(byte))
  sink.finish()

  expect(copy.state.level).toBe(level)
})

test('the level never decreases', () => {
  const machine = machineAt(2)

  machine.apply(2, entryOf({ type: 'raise', level: 1 }), undefined)

  expect(machine.state.level).toBe(2)
})

test.each([0, 1])('a rejection in an old log keeps its code only from level 1: %i', (level) => {
  const fail = (): never => {
    throw Object.assign(new Error('no'), { code: 7 })
  }
  const machine = standaloneMachine({ initial: () => 0, apply: fail })
  if (level > 0) machine.apply(1, entryOf({ type: 'raise', level }), undefined)

  machine.apply(2, entryOf({ type: 'open', member: 'a', opening: 1 }, commandWith({ text: '1' })), undefined)

  expect(snapshotOf(machine).includes('"code":7')).toBe(level > 0)
})

const unknownLevel = newestLevel + 1
const incompatible = {
  code: 'incompatible',
  message: expect.stringMatching(new RegExp(`has level ${unknownLevel}, .* up to ${newestLevel}`)),
}

test('a member stops at the raise to a level that it does not know', () => {
  const halts: Halt[] = []
  const machine = machineAt(2, halts)

  machine.apply(2, entryAt(2, { type: 'raise', level: unknownLevel }), undefined)

  expect(halts).toMatchObject([incompatible])
})

test('a member stops at the snapshot of a level that it does not know, and does not take it for damaged', () => {
  const halts: Halt[] = []
  const sink = machineAt(2, halts).install()

  // The head of a future format. `framed` puts the length in front of it.
  sink.write(joinBytes([framed(JSON.stringify({ v: 9, level: unknownLevel, unheardOf: true }))]))
  sink.finish()

  expect(halts).toMatchObject([incompatible])
})
