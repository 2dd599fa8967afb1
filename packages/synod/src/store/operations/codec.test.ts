import fc from 'fast-check'
import { expect, test } from 'vitest'
import { anOperation } from '../../../test/fixtures/store/codec-operations.ts'
import { Malformed, Reader, Writer } from '../../core/index.ts'
import { decodeOperation, encodeOperation, operationFormat, Operations, putOf, type Operation } from '../index.ts'

// Tests the encoding of store operations in the replicated log, with random valid operations (`anOperation`) and with
// damaged bytes.

/** The bytes of one operation. */
function encoded(operation: Operation): Uint8Array {
  const out = new Writer()
  encodeOperation(out, operation)
  return out.written.slice()
}

/** Decodes exactly one operation. Throws `Malformed` if it is invalid, or if bytes are left over. */
function decoded(bytes: Uint8Array): Operation {
  const input = new Reader(bytes)
  const operation = decodeOperation(input)
  input.done()
  return operation
}

test('every operation round-trips through the codec, including all 64 bits of an ID', () => {
  fc.assert(
    fc.property(anOperation, (operation) => {
      expect(decoded(encoded(operation))).toEqual(operation)
    }),
    { numRuns: 500 },
  )
})

/** Returns undefined if the bytes are refused as `Malformed`. Any other error fails the test. */
function decodedUnlessMalformed(bytes: Uint8Array): ReturnType<typeof decoded> | undefined {
  try {
    return decoded(bytes)
  } catch (error) {
    if (error instanceof Malformed) return undefined
    throw error
  }
}

test('damaged bytes either throw Malformed or decode to another valid operation', () => {
  const damage = fc.array(fc.record({ at: fc.nat(400), to: fc.nat(255) }), { minLength: 1, maxLength: 4 })

  fc.assert(
    fc.property(anOperation, damage, fc.nat(400), (operation, changes, length) => {
      // Truncate the operation, and overwrite some of its bytes.
      const bytes = encoded(operation).slice(0, length)
      for (const { at, to } of changes) if (at < bytes.length) bytes[at] = to

      const read = decodedUnlessMalformed(bytes)

      if (read !== undefined) expect(decoded(encoded(read))).toEqual(read)
    }),
    { numRuns: 1000 },
  )
})

/** An operation's first byte has the format in its high four bits, and the kind in its low four. */
const firstByte = (format: number, kind: number): number => (format << 4) | kind
/** The kind `extended` is followed by a second byte that selects the operation. */
const kinds = { put: 1, txn: 3, extended: 15 }

test('the errors for an unknown format or kind include its number', () => {
  const newerFormat = Uint8Array.of(firstByte(operationFormat + 1, kinds.put))
  const unknownKind = Uint8Array.of(firstByte(operationFormat, kinds.extended), 255)

  expect(() => decoded(newerFormat)).toThrow('format 2, but this version reads format 1')
  expect(() => decoded(unknownKind)).toThrow('unknown kind 15.255')
})

test('operations that fail the request checks are not decoded either', () => {
  const put = putOf(Uint8Array.of(1), Uint8Array.of(2))
  expect(() => decoded(encoded({ ...put, key: new Uint8Array(0) }))).toThrow('an empty key')
  expect(() => decoded(encoded({ ...put, ignoreValue: true }))).toThrow('a value and ignore_value')
  expect(() => decoded(encoded({ ...put, lease: 5n, ignoreLease: true }))).toThrow('a lease and ignore_lease')
  expect(() => decoded(encoded({ type: 'leaseGrant', id: 0n, ttlSeconds: 1 }))).toThrow('0 is not a valid lease ID')
})

test('a transaction with an unknown comparison or an empty operation is not decoded', () => {
  const txn = { type: 'txn', compare: [], success: [], failure: [] } as const
  const compare = { result: 0, target: 0, key: Uint8Array.of(1), rangeEnd: new Uint8Array(0), operand: undefined }
  for (const unknown of [-1, 9, 2 ** 31 - 1]) {
    expect(() => decoded(encoded({ ...txn, compare: [{ ...compare, result: unknown }] }))).toThrow(
      'unknown compare result',
    )
    expect(() => decoded(encoded({ ...txn, compare: [{ ...compare, target: unknown }] }))).toThrow(
      'unknown compare target',
    )
  }
  expect(() => decoded(encoded({ ...txn, failure: [undefined] }))).toThrow('kind 0 is not allowed inside a transaction')
})

test('deeply nested transactions do not overflow the stack', () => {
  // The start of a transaction with no comparisons and one operation, which is the next level. Counts have four bytes.
  const noComparisons = [0, 0, 0, 0]
  const oneOperation = [1, 0, 0, 0]
  const level = Uint8Array.of(firstByte(operationFormat, kinds.txn), ...noComparisons, ...oneOperation)
  const bytes = new Uint8Array(100_000 * level.length)
  for (let i = 0; i < 100_000; i++) bytes.set(level, i * level.length)

  expect(() => decoded(bytes)).toThrow('more than 128 deep')
})

test('numbers above 53 bits are clamped, because no revision is ever that large', () => {
  const compact = decoded(encoded({ type: 'compact', revision: 2 ** 63, physical: false }))

  expect(compact).toEqual({ type: 'compact', revision: Number.MAX_SAFE_INTEGER, physical: false })
})

test('a malformed operation does not hide its neighbors, but an invalid length hides what follows', () => {
  const nothing = encoded({ type: 'nothing' })
  const command = new Writer()
  const unknownFormat = Uint8Array.of(0xff)
  const withExtraByte = Uint8Array.of(...nothing, 0)
  const invalidLength = 1000
  // A command is a list of operations. `bytes` writes each with its length in front.
  command.bytes(nothing)
  command.bytes(unknownFormat)
  command.bytes(withExtraByte)
  command.bytes(nothing)
  command.u32(invalidLength)
  command.bytes(nothing)

  const operations = new Operations(command.written.slice())
  const taken: string[] = []
  while (!operations.done) {
    const operation = operations.take()
    taken.push(operation instanceof Malformed ? operation.message : operation.type)
  }

  expect(taken).toEqual([
    'nothing',
    'an operation has format 15, but this version reads format 1',
    'an operation of 2 bytes ends after 1 of them',
    'nothing',
    'an operation claims 1000 bytes, but only 5 are left',
  ])
})
