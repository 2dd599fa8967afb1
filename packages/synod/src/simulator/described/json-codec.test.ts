import { describe, expect, test } from 'vitest'
import { Malformed, Reader, Writer } from '../../core/index.ts'
import { jsonCodec, jsonCommand, jsonOf } from '../index.ts'

// Goal: a JSON message arrives unchanged, or is rejected when it is sent. Method: round trips, and every kind of value
// that JSON loses or changes.

const codec = jsonCodec<unknown, unknown>()

/** Encodes a message. */
function bytesOf(value: unknown): Uint8Array {
  const out = new Writer()
  codec.message(value, out)
  return out.written.slice()
}

function roundTrip(value: unknown): unknown {
  return codec.readMessage(new Reader(bytesOf(value)))
}

describe('JSON as a codec', () => {
  test.each([
    [null],
    [true],
    [-1.5],
    ['ü 😀'],
    [[]],
    [[1, [2, { a: 'b' }]]],
    [{ ballot: 3, accepted: { value: null } }],
  ])('carries %j', (value) => {
    expect(roundTrip(value)).toEqual(value)
  })

  test('treats an undefined field as absent', () => {
    expect(roundTrip({ ballot: 1, accepted: undefined })).toEqual({ ballot: 1 })
  })

  test.each([
    [{ votes: new Set(['a']) }, '.votes'],
    [{ votes: [new Map()] }, '.votes[0]'],
    [{ bytes: new Uint8Array(3) }, '.bytes'],
    [{ ballot: Number.NaN }, '.ballot'],
    [{ ballot: -0 }, '.ballot'],
    [{ values: [undefined] }, '.values[0]'],
    [{ ballot: 1n }, '.ballot'],
    [{ retry: () => 1 }, '.retry'],
  ])('rejects %o, and names its path', (value, place) => {
    expect(() => bytesOf(value)).toThrow(`at ${place}`)
  })

  // The encoding begins with a version byte and the text's length. Offset 5 is inside the JSON text.
  test.each([
    { damage: 'another version', offset: 0, byte: 2 },
    { damage: 'invalid JSON', offset: 5, byte: 0 },
  ])('reports $damage as malformed', ({ offset, byte }) => {
    const damaged = bytesOf({ a: 1 })
    damaged[offset] = byte

    expect(() => codec.readMessage(new Reader(damaged))).toThrow(Malformed)
  })

  test('creates equal commands for equal values, and reads them back', () => {
    expect(jsonCommand({ a: [1] })).toEqual(jsonCommand({ a: [1] }))
    expect(jsonOf(jsonCommand({ a: [1] }))).toEqual({ a: [1] })
  })

  test('finds no value in a command whose bytes are not JSON', () => {
    const command = { ...jsonCommand(1), bytes: Uint8Array.of(0xff) }

    expect(jsonOf(command)).toBe(undefined)
  })
})
