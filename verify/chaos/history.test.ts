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

describe('a valid history', () => {
  test('has no violations for any sequence of operations', () => {
    const kinds = fc.constantFrom(
      'put',
      'delete',
      'read',
      'rejected write',
      'unknown write',
      'unknown delete',
      'guard holds',
      'guard fails',
    )
    const step = fc.record({ kind: kinds, key: fc.constantFrom('a', 'b', 'c'), applied: fc.boolean() })

    fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const run = new Recorder()
        for (const [index, { kind, key, applied }] of steps.entries()) {
          // A write of two keys, which deletes the second one at every other step.
          const changes = [
            { key, value: `v${index}` },
            { key: 'other', value: index % 2 === 0 ? undefined : `w${index}` },
          ]
          if (kind === 'put') run.put(key, `v${index}`)
          else if (kind === 'delete') run.remove(key)
          else if (kind === 'read') run.read('a', 'b', 'c')
          else if (kind === 'rejected write') run.record(write(changes), rejected)
          else if (kind === 'unknown write') {
            run.record(write(changes), unknown)
            if (applied) run.apply(changes)
          } else if (kind === 'unknown delete') {
            run.record({ type: 'delete', key }, unknown)
            if (applied) run.apply([{ key, value: undefined }])
          } else if (kind === 'guard holds') {
            run.put(key, `v${index}`, { key, modRevision: run.state.get(key)?.modRevision ?? 0 })
          } else {
            // The guard fails, because no run reaches revision 999.
            const found = [...run.state.values()].filter((version) => version.key === key)
            run.record(write(changes, { key, modRevision: 999 }), unchangedAt(run.revision, found))
          }
        }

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
    const run = twoPuts()
    run.record({ type: 'read', keys: ['a', 'b'], serializable: true }, unchangedAt(2, [aAtRevision2]))
    run.record({ type: 'read', keys: ['a', 'b'], serializable: false, at: 2 }, unchangedAt(3, [aAtRevision2]))

    expect(run.rules()).toEqual([])
  })
})
