import fc from 'fast-check'
import { expect, test } from 'vitest'
import { anOperation, aRange } from '../../test/fixtures/store/model-operations.ts'
import { Store, type Operation, type RangeRequest } from './index.ts'
import { restored, snapshotOf } from '../../test/fixtures/store/snapshot-pieces.ts'
import { Model } from '../../test/fixtures/store/store-model.ts'
import { hash } from '../../test/fixtures/store/store-readings.ts'

// Applies random operations and reads to the store, and compares the results with those of `Model`. The model is too
// simple to be wrong: it keeps all changes forever, and computes each state by replaying them from the start.

/** `reclaim` frees some of the compacted history, and `restore` replaces the store with one from its own snapshot. */
type Step =
  | { readonly operation: Operation }
  | { readonly range: RangeRequest }
  | { readonly reclaim: number }
  | { readonly restore: true }
const aStep: fc.Arbitrary<Step> = fc.oneof(
  { weight: 12, arbitrary: fc.record({ operation: anOperation }) },
  { weight: 8, arbitrary: fc.record({ range: aRange }) },
  { weight: 2, arbitrary: fc.record({ reclaim: fc.integer({ min: 1, max: 3 }) }) },
  { weight: 1, arbitrary: fc.constant({ restore: true as const }) },
)

/** Checks the leases, the keys attached to them, and the number of keys. */
function expectSameState(store: Store, model: Model): void {
  const pairs = model.state(model.revision)

  expect([...store.leases.values()].map((lease) => lease.id)).toEqual([...model.leases.keys()])
  for (const lease of store.leases.values()) {
    const attached = pairs.filter((kv) => kv.lease === lease.id)
    expect(lease.sortedKeys().map((key) => key.text)).toEqual(attached.map((kv) => kv.key))
  }
  expect(store.tree.count).toBe(pairs.length)
}

test('the store matches a simple model for any sequence of requests', () => {
  fc.assert(
    fc.property(fc.array(aStep, { minLength: 1, maxLength: 60 }), (steps) => {
      const model = new Model()
      let store = new Store()
      /** Applies the same operations, but never reclaims and is never restored. */
      const twin = new Store()

      for (const step of steps) {
        if ('operation' in step) {
          const wanted = model.apply(step.operation)
          expect(store.apply(step.operation)).toEqual(wanted)
          expect(twin.apply(step.operation)).toEqual(wanted)
          expect(store.revision).toBe(model.revision)
        } else if ('range' in step) {
          expect(store.range(step.range)).toEqual(model.range(step.range))
        } else if ('reclaim' in step) {
          store.reclaim(step.reclaim)
        } else {
          store = restored(snapshotOf(store))
        }
      }

      expectSameState(store, model)

      // Reclaiming and restoring must not have affected any hash, or the snapshot.
      for (let revision = 0; revision <= model.revision + 1; revision++)
        expect(hash(store, revision)).toEqual(hash(twin, revision))
      expect(Buffer.concat(snapshotOf(store)).equals(Buffer.concat(snapshotOf(twin)))).toBe(true)
    }),
    { numRuns: 200 },
  )
})
