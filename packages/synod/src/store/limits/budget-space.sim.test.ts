import fc from 'fast-check'
import { expect, test } from 'vitest'
import { accepted, all, apply, budgeted, bytes, copy, put, times } from '../../../test/fixtures/store/budgeted-store.ts'
import { errors } from '../index.ts'
import type { ReplicatedStore } from '../index.ts'
import type { Operation } from '../index.ts'

// Goal: in Byzantine mode, a store's memory is bounded, and all members reject the same writes for lack of space.
// A compaction discards old revisions, but frees no memory itself. Each member reclaims that later, at its own speed.
//
// `budgeted` creates such a store. `apply` applies operations as one command and returns their results, of which
// `accepted` counts those that are not errors. `all` is the range of all keys, and `copy(key)` is a put that keeps the
// key's current value.

test('a full store accepts writes again after a deletion and a compaction, without any alarm', () => {
  const machine = budgeted({ storeBytes: 10_000 })
  // With 2 bytes for its key and 128 of overhead, each put takes 1,000 bytes, which is a tenth of the store.
  const whileFilling = apply(machine, ...times(20, (i) => put(`k${i}`, { valueBytes: 870 })))
  expect(accepted(whileFilling)).toBe(10)

  // A deletion alone frees no space, because the history still has the values.
  const [, putAfterDeletion] = apply(machine, { type: 'deleteRange', ...all, prevKv: false }, put('k'))
  expect(putAfterDeletion).toBe(errors.noSpace)

  const { revision } = machine.store
  const compactThenPut = apply(machine, { type: 'compact', revision, physical: false }, put('k', { valueBytes: 9000 }))
  expect(accepted(compactThenPut)).toBe(2)
})

test('memory stays bounded when writes and compactions outpace incremental reclaiming', () => {
  const machine = budgeted({ storeBytes: 1_000_000 })

  // Each round writes 5,000 revisions of 130 bytes, and compacts them. The test never calls `reclaim`, so a store that
  // did not reclaim by itself would grow to 6.5 MB.
  for (let round = 0; round < 10; round++) {
    const revision = machine.store.revision + 5000
    apply(machine, ...times(5000, () => put('k')), { type: 'compact', revision, physical: false })
    expect(machine.store.sizeBytes).toBeLessThan(2_000_000)
  }
})

const aKey = fc.constantFrom('a', 'b', 'c', 'd')
/** An operation, a compaction of all but the last few revisions, or a restore from a snapshot. */
type Step = Operation | { readonly revisionsBack: number } | 'restore'
const aStep = fc.oneof(
  { weight: 4, arbitrary: fc.tuple(aKey, fc.nat(600)).map(([key, length]) => put(key, { valueBytes: length })) },
  aKey.map(copy),
  aKey.map((key): Operation => ({ type: 'deleteRange', key: bytes(key), rangeEnd: bytes('d'), prevKv: false })),
  fc.nat(3).map((revisionsBack) => ({ revisionsBack })),
  fc.constant('restore' as const),
)

/** Replaces the state of `machine` with a snapshot of `from`. */
function restore(machine: ReplicatedStore, from: ReplicatedStore): void {
  const source = from.snapshot()
  const sink = machine.install()
  for (let piece = source.next(); piece !== undefined; piece = source.next()) sink.write(piece)
  source.close()
  sink.finish()
}

test('members reject the same operations for lack of space, regardless of reclaiming and restores', () => {
  const play = (steps: readonly Step[]): void => {
    // `eager` reclaims after every operation, `lazy` never does, and `restored` is sometimes replaced with a snapshot.
    const eager = budgeted({ storeBytes: 2500 })
    const lazy = budgeted({ storeBytes: 2500 })
    const restored = budgeted({ storeBytes: 2500 })
    // An open reader prevents this store from reclaiming anything.
    lazy.store.log.read(1)

    for (const step of steps) {
      if (step === 'restore') {
        restore(restored, eager)
        continue
      }

      const operation: Operation =
        'revisionsBack' in step
          ? { type: 'compact', revision: eager.store.revision - step.revisionsBack, physical: false }
          : step
      const results = apply(eager, operation)
      eager.store.reclaim(Infinity)

      for (const other of [lazy, restored]) {
        expect(apply(other, operation)).toEqual(results)
        // This size leaves out what is compacted but not reclaimed yet, so it must be the same everywhere.
        expect(other.store.sizeInUseBytes).toBe(eager.store.sizeInUseBytes)
      }
    }
  }

  fc.assert(fc.property(fc.array(aStep, { minLength: 20, maxLength: 60 }), play))
})
