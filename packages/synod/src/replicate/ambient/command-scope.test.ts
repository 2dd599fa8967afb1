import crypto, { createHash, randomBytes, randomFillSync, randomInt, randomUUID } from 'node:crypto'
import { expect, test } from 'vitest'
import { withInputs, withStandIns } from './command-scope.ts'
import { nodeModules, wrapPlatform } from './platform-wrappers.ts'

// Checks that `Date` and the random functions give reproducible values inside a command, which `withInputs` runs.

wrapPlatform(nodeModules())

const inputs = { command: 7, time: 1000, seed: 'seed' }

test('random bytes are SHA-256 of the seed in counter mode', () => {
  // Each block hashes the seed, the command's number and a counter. 40 bytes take two blocks of 32.
  const blocks = [0, 1].map((count) => createHash('sha256').update(`seed 7 bytes ${count}`).digest())

  expect(withInputs(inputs, () => randomBytes(40))).toEqual(Buffer.concat(blocks).subarray(0, 40))
})

test('the values of a command never change, because logs are replayed', () => {
  const draw = (): unknown =>
    [Math.random(), randomUUID(), randomInt(5, 1000), randomFillSync(new Uint8Array(3), 1)].join()

  expect(withInputs(inputs, draw)).toMatchInlineSnapshot(
    `"0.23017977555741098,8934b3e4-5f2b-44ca-9a92-fc457293bf8e,588,0,221,177"`,
  )
})

test('a function that other code has wrapped in the meantime draws the same value', () => {
  const before = withInputs(inputs, () => randomUUID())

  crypto.randomUUID = new Proxy(crypto.randomUUID, {})
  wrapPlatform(nodeModules())

  expect(withInputs(inputs, () => randomUUID())).toBe(before)
})

test('dates keep their type, and a loop that waits for the clock ends', () => {
  const outside = new Date(5)

  const seen = withInputs(inputs, () => {
    const start = new Date()
    // The command's time begins at 1000, and creeps forward if it is read very often.
    while (Date.now() < 1003) continue
    return [start, new Date(9), outside instanceof Date, outside.constructor === Date]
  })

  expect(seen).toEqual([new Date(1000), new Date(9), true, true])
})

test('the originals are back after a command that throws', () => {
  // `Date` can be reached both as a global and as the constructor of a date.
  const before = [Date, Date, Math.random]

  expect(() => withInputs(inputs, () => randomInt(0))).toThrow(RangeError)

  expect([Date, new Date().constructor, Math.random]).toEqual(before)
})

test('a library’s pool, and a command without a seed, get real random bytes', () => {
  // A request to fill a buffer this large is taken for a library that fills its pool, which outlives the command.
  const pool = (): unknown => withInputs(inputs, () => randomFillSync(new Uint8Array(16 * 5)))
  const unseeded = (): unknown => withInputs({ ...inputs, seed: undefined }, () => randomUUID())

  expect(pool()).not.toEqual(pool())
  expect(unseeded()).not.toEqual(unseeded())
})

test('a command that replaces `Math.random` does not affect the next one in its step', () => {
  const expected = withInputs(inputs, () => Math.random())
  const original = Math.random

  const drawn = withStandIns(() => {
    withInputs(inputs, () => (Math.random = () => 0))
    return withInputs(inputs, () => Math.random())
  })

  expect(drawn).toBe(expected)
  expect(Math.random).toBe(original)
})
