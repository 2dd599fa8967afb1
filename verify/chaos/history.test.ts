import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import {
  aAtRevision2,
  changedAt,
  Recorder,
  rejected,
  twoPuts,
  unchangedAt,
  unknown,
  write,
} from './history-recorder.ts'
import { check } from './history.ts'

// The checker of the chaos runs accepts every history that a correct store can produce. A `Recorder` plays the store,
// and `rules()` returns the names of the rules that the checker reports as violated.

const kinds = [
  'put',
  'delete',
  'read',
  'rejected write',
  'unknown write',
  'unknown delete',
  'guard holds',
  'guard fails',
] as const

/** One operation of a client. A guard is a write's condition on the mod revision of a key. */
interface Step {
  readonly kind: (typeof kinds)[number]
  readonly key: string
  /** Whether an operation with an unknown outcome takes effect. */
  readonly applied: boolean
}

/**
 * Performs a step as a correct store would. `record` only adds the client's operation, `apply` only changes the store,
 * and `put`, `remove` and `read` do both. `index` makes the written values unique.
 */
function perform(run: Recorder, { kind, key, applied }: Step, index: number): void {
  const value = `v${index}`
  // At every other step, the second change is a deletion.
  const twoChanges = [
    { key, value },
    { key: 'other', value: index % 2 === 0 ? undefined : `w${index}` },
  ]

  switch (kind) {
    case 'put':
      run.put(key, value)
      break
    case 'delete':
      run.remove(key)
      break
    case 'read':
      run.read('a', 'b', 'c')
      break
    case 'rejected write':
      run.record(write(twoChanges), rejected)
      break
    case 'unknown write':
      run.record(write(twoChanges), unknown)
      if (applied) run.apply(twoChanges)
      break
    case 'unknown delete':
      run.record({ type: 'delete', key }, unknown)
      if (applied) run.apply([{ key, value: undefined }])
      break
    case 'guard holds':
      run.put(key, value, { key, modRevision: run.state.get(key)?.modRevision ?? 0 })
      break
    case 'guard fails': {
      // No run reaches revision 999. The response shows the key's current version, if the key exists.
      const found = [...run.state.values()].filter((version) => version.key === key)
      run.record(write(twoChanges, { key, modRevision: 999 }), unchangedAt(run.revision, found))
      break
    }
  }
}

describe('a valid history', () => {
  test('has no violations for any sequence of operations', () => {
    const anyStep = fc.record({
      kind: fc.constantFrom(...kinds),
      key: fc.constantFrom('a', 'b', 'c'),
      applied: fc.boolean(),
    })

    fc.assert(
      fc.property(fc.array(anyStep, { maxLength: 60 }), (steps) => {
        const run = new Recorder()
        for (const [index, step] of steps.entries()) perform(run, step, index)

        expect(check(run.operations, run.history)).toEqual([])
      }),
      { numRuns: 200 },
    )
  })

  test('may acknowledge concurrent writes in any order', () => {
    const run = new Recorder()
    run.apply([{ key: 'a', value: 'first' }])
    run.apply([{ key: 'a', value: 'second' }])
    run.operations.push(
      { client: 1, request: write([{ key: 'a', value: 'second' }]), invoked: 0, completed: 2, outcome: changedAt(3) },
      { client: 2, request: write([{ key: 'a', value: 'first' }]), invoked: 1, completed: 3, outcome: changedAt(2) },
    )

    expect(run.rules()).toEqual([])
  })

  test('may return stale data to a serializable read, and a requested past revision to any read', () => {
    // `twoPuts` writes a at revision 2 and b at 3. Both reads see the state of revision 2, without b.
    const run = twoPuts()
    run.record({ type: 'read', keys: ['a', 'b'], serializable: true }, unchangedAt(2, [aAtRevision2]))
    run.record({ type: 'read', keys: ['a', 'b'], serializable: false, at: 2 }, unchangedAt(3, [aAtRevision2]))

    expect(run.rules()).toEqual([])
  })
})
