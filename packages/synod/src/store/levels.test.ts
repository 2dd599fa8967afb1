import { expect, test } from 'vitest'
import { crc32, Incompatible, Malformed, present, Writer } from '../core/index.ts'
import { commandOf } from '../../test/fixtures/store/store-command.ts'
import { Budget, newestLevel, putOf, ReplicatedStore, type Operation } from './index.ts'
import { formatWithLevel, headBytesOf } from './snapshot/snapshot.ts'

// A cluster level says which operations every member can apply. A new store is at level 0. It reaches level 1 by a
// successful change to the users, and level 2 by the operation `upgrade`. Those two levels are older than the operation
// `raiseLevel`, which is used for all later ones.
//
// These tests check how a store reaches a level, and how it treats a level that this release does not know.
// packages/server/test/etcd/cluster-level.system.test.ts runs this release together with one that has a further level.

const put = putOf(Uint8Array.of(1), Uint8Array.of(2))
const addRole: Operation = { type: 'users', change: { type: 'roleAdd', name: 'staff' } }
const unknownLevel = newestLevel + 1

/** The offsets of fields in a snapshot's header, after its eight magic bytes. */
const offsets = { format: 8, level: 12, revision: 16 }

/** Applies the operations as one log entry. */
function apply(machine: ReplicatedStore, ...operations: Operation[]): void {
  machine.apply(machine.appliedIndex + 1, commandOf(operations), undefined)
}

function snapshotOf(machine: ReplicatedStore): Uint8Array {
  const out = new Writer()
  const source = machine.snapshot()
  for (let piece = source.next(); piece !== undefined; piece = source.next()) out.raw(piece)
  source.close()
  return out.written.slice()
}

function restore(snapshot: Uint8Array): ReplicatedStore {
  const machine = new ReplicatedStore()
  const sink = machine.install()
  sink.write(snapshot)
  sink.finish()
  return machine
}

/** The header of an empty store's snapshot, in the format for the levels above 2, which has a field for the level. */
function headerAt(level: number): Uint8Array {
  const header = new Uint8Array(headBytesOf(formatWithLevel))
  const view = new DataView(header.buffer)

  // The magic bytes, the format, the level, revision 1, and at the end the checksum.
  header.set(snapshotOf(new ReplicatedStore()).subarray(0, offsets.format))
  view.setUint32(offsets.format, formatWithLevel, true)
  view.setUint32(offsets.level, level, true)
  view.setUint32(offsets.revision, 1, true)
  view.setUint32(header.length - 4, crc32(header.subarray(0, -4)), true)
  return header
}

test.each<{ history: Operation[]; level: number; format: number }>([
  { history: [put], level: 0, format: 3 },
  // This change fails, because the role does not exist.
  { history: [{ type: 'users', change: { type: 'roleDelete', name: 'missing' } }], level: 0, format: 3 },
  { history: [addRole], level: 1, format: 4 },
  { history: [{ type: 'upgrade' }], level: 2, format: 5 },
  { history: [{ type: 'upgrade' }, addRole], level: 2, format: 5 },
])('what earlier releases wrote gives level $level, and snapshot format $format', ({ history, level, format }) => {
  const machine = new ReplicatedStore()

  apply(machine, ...history)

  const snapshot = snapshotOf(machine)
  expect(machine.store.level).toBe(level)
  expect(snapshot[offsets.format]).toBe(format)
  expect(restore(snapshot).store.level).toBe(level)
})

test('a raise to an unknown level is not skipped, and nothing after it is applied', () => {
  const machine = new ReplicatedStore()

  expect(() => apply(machine, { type: 'raiseLevel', level: unknownLevel }, put)).toThrow(Incompatible)

  // The store is still at its initial revision, so the put was not applied.
  expect(machine.store.revision).toBe(1)
})

test('`raiseLevel` cannot reach a level that earlier releases support, because they would skip it', () => {
  const machine = new ReplicatedStore()

  apply(machine, { type: 'raiseLevel', level: 2 })

  expect(machine.store.level).toBe(0)
})

test('in Byzantine mode, a raise that is not admitted has no effect, with or without a caller', () => {
  // A store with a `Budget` is in Byzantine mode. It applies a raise only if its hook `admitsRaise` agrees, and the
  // default hook never does.
  const defaultKeysPerStep = undefined
  const machine = new ReplicatedStore(crc32, defaultKeysPerStep, new Budget())
  const raise = { type: 'raiseLevel', level: unknownLevel } as const

  // The operation `caller` wraps another one with the user who sent it.
  apply(machine, raise, { type: 'caller', user: 'root', revision: 1, operation: raise }, put)

  // Only the put has taken effect.
  expect(machine.store).toMatchObject({ level: 0, revision: 2 })
})

test('a snapshot of an unknown level is incompatible, whatever follows its header', () => {
  const arbitraryBytes = [99, 0, 0, 0, 0]
  const snapshot = Uint8Array.of(...headerAt(unknownLevel), ...arbitraryBytes)

  expect(() => restore(snapshot)).toThrow(Incompatible)
  expect(() => restore(snapshot)).toThrow(
    `level ${unknownLevel}, but this release supports levels up to ${newestLevel}`,
  )
})

test('a header with a damaged level is malformed, not incompatible, so that peers can repair it', () => {
  const header = headerAt(unknownLevel)
  // Flip a bit of the level, without correcting the checksum.
  const damagedAt = offsets.level + 1
  header[damagedAt] = present(header[damagedAt], 'the header has a level') ^ 1

  expect(() => restore(header)).toThrow(Malformed)
})

test('a header with a level field cannot have level 2, which has a format of its own', () => {
  expect(() => restore(headerAt(2))).toThrow('level 2 is not possible')
})
