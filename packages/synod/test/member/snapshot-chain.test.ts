import fc from 'fast-check'
import { test, expect } from 'vitest'
import { putOf, type Operation } from '../../src/store/index.ts'
import { StoreWithLog } from '../fixtures/member/store-with-log.ts'

// Goal: whenever the power fails, the snapshot that the engine durably relies on can be loaded and has the right state.
// Method: one member's snapshots on a virtual disk, with a single record in place of the engine. Each loaded state is
// compared with a store that applied the same log.
//
// The engine is the consensus protocol. It _relies on_ a snapshot as soon as one has been taken or installed, and
// writes a journal record that says so. Until that record is durable, a power loss takes the engine back to the
// previous snapshot, whose files must therefore still exist.

const bytes = (text: string): Uint8Array => Uint8Array.from(text, (character) => character.charCodeAt(0))

const aKey = fc.constantFrom('a', 'b', 'c', 'd', 'e')
/** A random operation of the store. One put in three names the lease 1, and the others none. */
const anOperation: fc.Arbitrary<Operation> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc
      .tuple(aKey, fc.constantFrom(0n, 0n, 1n))
      .map(([key, lease]) => putOf(bytes(key), bytes('v'.repeat(50)), { lease })),
  },
  {
    weight: 3,
    arbitrary: fc
      .tuple(aKey, aKey)
      .map(([key, end]): Operation => ({ type: 'deleteRange', key: bytes(key), rangeEnd: bytes(end), prevKv: false })),
  },
  { weight: 1, arbitrary: fc.constant<Operation>({ type: 'leaseGrant', id: 1n, ttlSeconds: 9 }) },
  { weight: 1, arbitrary: fc.constant<Operation>({ type: 'leaseRevoke', id: 1n }) },
  { weight: 3, arbitrary: fc.nat(30).map((revision): Operation => ({ type: 'compact', revision, physical: true })) },
)

/**
 * A step of a run, which calls the method of `StoreWithLog` with that name. A snapshot that has begun is written during
 * `runEvents`. `syncRecord` makes the engine's record durable, and deletes the files that are then obsolete.
 * `servePeer` handles a peer's request, which makes the next snapshot a full one.
 */
const aStep = fc.oneof(
  { weight: 8, arbitrary: fc.record({ applyEntries: fc.integer({ min: 1, max: 5 }) }) },
  { weight: 8, arbitrary: fc.constant('beginSnapshot' as const) },
  { weight: 12, arbitrary: fc.record({ runEvents: fc.constantFrom(1, 2, 3, 5, 30) }) },
  { weight: 6, arbitrary: fc.constant('syncRecord' as const) },
  { weight: 2, arbitrary: fc.record({ installSnapshotAhead: fc.integer({ min: 1, max: 5 }) }) },
  { weight: 1, arbitrary: fc.constant('servePeer' as const) },
  { weight: 3, arbitrary: fc.record({ restart: fc.record({ powerFails: fc.boolean() }) }) },
)

test('the snapshot that the engine relies on survives any power loss, and has the state at its index', () => {
  fc.assert(
    fc.property(
      fc.array(anOperation, { minLength: 60, maxLength: 60 }),
      fc.array(aStep, { minLength: 20, maxLength: 80, size: 'max' }),
      fc.nat(),
      (operations, steps, seed) => {
        const member = new StoreWithLog(operations, seed)
        for (const [i, step] of steps.entries()) {
          if (step === 'beginSnapshot') member.beginSnapshot()
          else if (step === 'syncRecord') member.syncRecord()
          else if (step === 'servePeer') member.servePeer()
          else if ('applyEntries' in step) member.applyEntries(step.applyEntries)
          else if ('runEvents' in step) member.runEvents(step.runEvents)
          else if ('installSnapshotAhead' in step) member.installSnapshotAhead(step.installSnapshotAhead)
          else member.restart({ ...step.restart, seed: seed + i })
        }
        member.restart({ powerFails: true, seed })

        for (const { loaded, expected } of member.loadedStates) expect(loaded).toBe(expected)
      },
    ),
    { numRuns: 100 },
  )
})
