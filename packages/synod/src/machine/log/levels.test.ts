import { expect, test } from 'vitest'
import {
  commandWith,
  entryAt,
  entryOf,
  standaloneMachine,
} from '../../../test/fixtures/replicate/standalone-machine.ts'
import { joinBytes, Malformed, type Halt } from '../../core/index.ts'
import { framed } from '../pieces.ts'
import type { ReplicatedMachine } from '../replicated-machine.ts'
import { readEntry } from './codec.ts'
import { newestLevel, rulesAt } from './levels.ts'
import type { Operation } from './operations.ts'
import { readUntrustedEntry } from './untrusted-entry.ts'

// The cluster _level_ selects the formats of the log and of snapshots, and a `raise` operation increases it.
//
// Goal: a level reaches snapshots, and a release that lacks it stops with its files intact. Method: a machine without a
// member. `apply` takes a log index, an entry, and its callers, of which there are none. `entryAt(level, operation)`
// encodes an entry as that level does. `npm run upgrade` shows the same data to the earlier releases themselves.

const adder = { initial: () => 0, apply: (sum: number, add: number) => sum + add }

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

// A snapshot begins with a _head_, which names the version and the kind of its machine. A build that knows no levels
// would discard an unknown format as damaged. So a snapshot of a higher level begins with a decoy head in the old
// format (`v: 2`), whose made-up version and kind make such a build stop instead.
test.each([
  [1, "newer Synod release's"],
  [2, "newer Synod release's level-2"],
])('a snapshot of level %i begins with a head at which earlier builds stop', (level, kind) => {
  const bytes = snapshotOf(machineAt(level))
  // A head is JSON behind its length in four bytes.
  const firstHead: unknown = JSON.parse(bytes.toString('utf8', 4, 4 + bytes.readUInt32LE()))
  expect(firstHead).toMatchObject({ v: 2, version: 2 ** 53 - 1, kind })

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

/** Operations whose encoding differs between levels 1 and 2. The encoding of level 2 is called _plain_. */
const operations: Operation[] = [
  commandWith({ text: '1', isStrict: true }),
  commandWith({ text: '~["n","1"]', isStrict: true, isAmongDialects: true, time: 5 }),
  { type: 'inputs', time: 5, seed: 'e1' },
  { type: 'clock', id: 3, time: 5 },
  { type: 'compare', resetsSum: true, isUrgent: false },
  { type: 'votes', voters: 3, rejected: [7], applied: [] },
  { type: 'raise', level: 2 },
]

test.each(operations)('$type is read back alike from the encodings of levels 1 and 2', (operation) => {
  expect(readEntry(entryAt(1, operation))).toEqual([operation])
  expect(readEntry(entryAt(2, operation))).toEqual([operation])
})

// Under PBFT, an entry may come from a faulty member. If `readUntrustedEntry` throws `Malformed`, the entry is skipped.
test.each(operations)(
  'under PBFT, the plain encoding of $type is skipped before level 2, as earlier builds do',
  (operation) => {
    const readAt = (level: number): Operation[] =>
      readUntrustedEntry(entryAt(2, operation), { rules: rulesAt(level), version: 1, allKnowStrict: true })

    expect(() => readAt(1)).toThrow(Malformed)
    expect(readAt(2)).toEqual([operation])
  },
)

test('a space before a rich value stays invalid, as it is for earlier builds', () => {
  // A text that begins with ~ is a rich value: one that JSON cannot carry, here a bigint.
  const entry = entryOf(commandWith({ text: ' ~["n","1"]' }))

  expect(() => readUntrustedEntry(entry, { rules: rulesAt(1), version: 0, allKnowStrict: true })).toThrow(Malformed)
})
