import { crc32 } from 'node:zlib'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { commandOf } from '../../../test/fixtures/store/store-command.ts'
import { put, remove } from '../../../test/fixtures/store/text-requests.ts'
import type { SnapshotSource } from '../../core/index.ts'
import { ReplicatedStore, type Operation, type Store } from '../index.ts'

// An incremental snapshot has the changes since an earlier snapshot. `increments.version` identifies the current state,
// `increments.keepFrom(version)` makes the store keep what a later increment needs, and `increments.since(version)`
// creates that increment.

/** Reads a whole snapshot, which is delivered as a series of byte arrays. */
function piecesOf(source: SnapshotSource): Uint8Array[] {
  const pieces: Uint8Array[] = []
  for (let piece = source.next(); piece !== undefined; piece = source.next()) pieces.push(piece)
  source.close()
  return pieces
}

/** The time to live of every lease, in seconds. Its value does not matter, because no step lets a lease expire. */
const ttlSeconds = 9

/** The operation with which the current leader records in the log, at `time`, that one lease is being renewed. */
function checkpointOf({ leases }: Store, time: number, id: bigint): Operation {
  // The store numbers its lease grants and ends, and `clock` is the last number. So this covers all grants so far.
  const { term, clock: grantedThrough } = leases
  const anyLaterTime = time + 9
  return { type: 'leaseCheckpoint', term, time, grantedThrough, renewed: [id], renewableUntil: anyLaterTime }
}

const aKey = fc.constantFrom('a', 'b', 'c', 'd')
/**
 * A random step. The numbers are lease IDs, and 0 is no lease. These steps need an explanation:
 *
 * - `compactBack` compacts to that many revisions before the newest.
 * - `save` takes an incremental snapshot.
 * - `lead` is a new leader's claim to the leases.
 * - `recover` skips revisions, as a cluster does after it has lost part of its history.
 * - `upgrade` switches the store to the newer snapshot format.
 */
const aStep = fc.oneof(
  { weight: 6, arbitrary: fc.record({ put: aKey, lease: fc.constantFrom(0, 0, 0, 1, 2) }) },
  { weight: 3, arbitrary: fc.record({ delete: aKey }) },
  { weight: 2, arbitrary: fc.record({ grant: fc.constantFrom(1, 2) }) },
  { weight: 1, arbitrary: fc.record({ revoke: fc.constantFrom(1, 2) }) },
  { weight: 2, arbitrary: fc.record({ compactBack: fc.nat(3) }) },
  { weight: 2, arbitrary: fc.constant('save' as const) },
  { weight: 1, arbitrary: fc.constant('upgrade' as const) },
  { weight: 1, arbitrary: fc.constant('lead' as const) },
  { weight: 1, arbitrary: fc.constant('recover' as const) },
  { weight: 1, arbitrary: fc.record({ renew: fc.constantFrom(1, 2) }) },
)

type Step = typeof aStep extends fc.Arbitrary<infer Value> ? Value : never

/** The operation for a step. `index` is that of the last command, and serves as a value, a term or a time. */
function operationFor(step: Exclude<Step, 'save' | 'recover'>, store: Store, index: number): Operation {
  if (step === 'upgrade') return { type: 'upgrade' }
  if (step === 'lead') return { type: 'leaseLead', term: index }
  if ('renew' in step) return checkpointOf(store, index, BigInt(step.renew))
  if ('put' in step) return put(step.put, `${index}`, { lease: BigInt(step.lease) })
  if ('delete' in step) return remove(step.delete)
  if ('grant' in step) return { type: 'leaseGrant', id: BigInt(step.grant), ttlSeconds }
  if ('revoke' in step) return { type: 'leaseRevoke', id: BigInt(step.revoke) }
  return { type: 'compact', revision: Math.max(0, store.revision - step.compactBack), physical: true }
}

function apply(machine: ReplicatedStore, operation: Operation): void {
  const noWaitingClients = undefined
  machine.apply(machine.appliedIndex + 1, commandOf([operation]), noWaitingClients)
}

/** Frees the memory of all compacted history. */
function reclaimAll(store: Store): void {
  const pagesPerCall = 9
  while (store.reclaim(pagesPerCall)) continue
}

/** A full snapshot of a machine, followed by an incremental one for each call of `save`. */
class SnapshotChain {
  private readonly increments: ReplicatedStore['increments']
  private readonly pieces: Uint8Array[]
  private savedVersion: ReplicatedStore['increments']['version']

  constructor(machine: ReplicatedStore) {
    this.increments = machine.increments
    this.savedVersion = this.increments.version
    this.pieces = piecesOf(machine.snapshot())
    this.increments.keepFrom(this.savedVersion)
  }

  save(): void {
    const { version } = this.increments
    this.pieces.push(...piecesOf(this.increments.since(this.savedVersion)))
    this.savedVersion = version
    this.increments.keepFrom(version)
  }

  /** Loads the whole chain into a new machine. */
  restore(): ReplicatedStore {
    const restored = new ReplicatedStore(crc32)
    const sink = restored.install()
    for (const piece of this.pieces) sink.write(piece)
    sink.finish()
    return restored
  }
}

// Goal: a snapshot and its incremental snapshots give the same state as one full snapshot, whatever was reclaimed in
// between. Method: equal states have equal snapshot bytes.
test('a snapshot and its incremental snapshots restore every readable revision', () => {
  fc.assert(
    fc.property(fc.array(aStep, { minLength: 30, maxLength: 60, size: 'max' }), (steps) => {
      const machine = new ReplicatedStore(crc32)
      const chain = new SnapshotChain(machine)

      for (const step of steps) {
        const { store, appliedIndex } = machine
        if (step === 'save') chain.save()
        else if (step === 'recover') machine.recovered(appliedIndex + 1)
        else apply(machine, operationFor(step, store, appliedIndex))
        reclaimAll(store)
      }
      chain.save()

      const restored = chain.restore()
      expect(Buffer.concat(piecesOf(restored.snapshot()))).toEqual(Buffer.concat(piecesOf(machine.snapshot())))

      reclaimAll(restored.store)
      reclaimAll(machine.store)
      expect(restored.store.sizeInUseBytes).toBe(machine.store.sizeInUseBytes)

      // A key that was deleted in the very revision of the last compaction stays in the original store. A snapshot has
      // such keys only in the newer format, which `sharesCompactedRevision` reports. So the remaining checks need that.
      if (!machine.store.sharesCompactedRevision) return
      expect([...restored.store.keys.keys()]).toEqual([...machine.store.keys.keys()])
      expect(restored.store.sizeBytes).toBe(machine.store.sizeBytes)
    }),
    { numRuns: 300 },
  )
})

test('a sink accepts the end of a snapshot and the header of an incremental one in one write', () => {
  const machine = new ReplicatedStore(crc32)
  const { increments } = machine
  const fullSnapshot = piecesOf(machine.snapshot())
  const { version } = increments
  increments.keepFrom(version)
  machine.store.apply(put('a', '1'))

  const restored = new ReplicatedStore(crc32)
  const sink = restored.install()
  sink.write(Buffer.concat([...fullSnapshot, ...piecesOf(increments.since(version))]))
  sink.finish()

  // A new store has revision 1, so the put has arrived.
  expect(restored.store.revision).toBe(2)
})
