import { expect, test } from 'vitest'
import { isInstance } from '../../core/index.ts'
import { open, perform } from '../../../test/fixtures/sqlite-store.ts'
import { databaseOn, type Runner } from './prepare.ts'

// Goal: every kind of empty array is bound as an empty blob. Node.js 24.12 binds NULL for an array without memory. Later
// versions do not, so one test looks at the array that Node.js gets.

const readEmptyBlob = (): Uint8Array => open().state.prepare<{ v: Uint8Array }>("SELECT x'' AS v").all()[0]?.v as never

const emptyArrays: [string, () => Uint8Array][] = [
  ['a new array', () => new Uint8Array(0)],
  ['a view of an empty buffer', () => new Uint8Array(new ArrayBuffer(0))],
  ['a Buffer', () => Buffer.alloc(0)],
  ['an encoded text', () => new TextEncoder().encode('')],
  ['a blob from the database', readEmptyBlob],
]

test.each(emptyArrays)('%s is an empty blob in a command and in a read', (_, create) => {
  const store = open()
  const sql = 'SELECT typeof(:named) AS named, typeof(?) AS positional'
  const blobs = { named: 'blob', positional: 'blob' }

  expect(perform(store, (db) => db.prepare(sql).get({ named: create() }, create()))).toEqual(blobs)
  expect(store.state.prepare(sql).get({ named: create() }, create())).toEqual(blobs)
})

/** Returns the parameter that Node.js would get for this one. */
function boundFor(parameter: Uint8Array, replacesEmptyBlobs: boolean): unknown {
  let bound: unknown
  const runner = ((_sql, _use, call) => {
    bound = call?.parameters[0]
  }) as Runner

  databaseOn(runner, () => replacesEmptyBlobs)
    .prepare('SELECT ?')
    .get(parameter)
  return bound
}

test.each(emptyArrays)('%s reaches Node.js with memory, unless earlier rules apply', (_, create) => {
  const given = create()

  const bound = boundFor(given, true)

  expect(bound).toHaveLength(0)
  expect(isInstance(bound, Uint8Array) && bound.buffer.byteLength).toBeGreaterThan(0)
  expect(boundFor(given, false)).toBe(given)
})
