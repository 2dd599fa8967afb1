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
  const drawn = withInputs(inputs, () => ({
    fraction: Math.random(),
    uuid: randomUUID(),
    integer: randomInt(5, 1000),
    bytes: randomFillSync(new Uint8Array(3), /* offset */ 1),
  }))

  expect(drawn).toEqual({
    fraction: 0.23017977555741098,
    uuid: '8934b3e4-5f2b-44ca-9a92-fc457293bf8e',
    integer: 588,
    bytes: Uint8Array.of(0, 221, 177),
  })
})

test('a function that other code has wrapped in the meantime draws the same value', () => {
  const before = withInputs(inputs, () => randomUUID())

  // Other code wraps Synod's wrapper, and then another member starts, which wraps the function a second time.
  crypto.randomUUID = new Proxy(crypto.randomUUID, {})
  wrapPlatform(nodeModules())

  expect(withInputs(inputs, () => randomUUID())).toBe(before)
})

test('`new Date()` has the command’s time, and a date with an argument keeps its value', () => {
  expect(withInputs(inputs, () => new Date())).toEqual(new Date(inputs.time))
  expect(withInputs(inputs, () => new Date(9))).toEqual(new Date(9))
})

test('a date from outside the command is still recognized as a `Date`', () => {
  const outside = new Date(5)

  expect(withInputs(inputs, () => outside instanceof Date)).toBe(true)
  expect(withInputs(inputs, () => outside.constructor === Date)).toBe(true)
})

test('a loop that waits for the clock ends, because the time creeps forward if it is read very often', () => {
  const deadline = inputs.time + 3

  const timeAfterLoop = withInputs(inputs, () => {
    while (Date.now() < deadline) continue
    return Date.now()
  })

  expect(timeAfterLoop).toBe(deadline)
})

test('the originals are back after a command that throws', () => {
  const originalDate = Date
  const originalRandom = Math.random

  // `randomInt` throws for an empty range.
  expect(() => withInputs(inputs, () => randomInt(0))).toThrow(RangeError)

  expect(Date).toBe(originalDate)
  expect(new Date().constructor).toBe(originalDate)
  expect(Math.random).toBe(originalRandom)
})

test('a library’s pool gets real random bytes, because it outlives the command', () => {
  // A buffer of more than 64 bytes is taken for a pool. This one has the size of a pool of 16 short IDs.
  const poolBytes = 80
  const fillPool = (): unknown => withInputs(inputs, () => randomFillSync(new Uint8Array(poolBytes)))

  expect(fillPool()).not.toEqual(fillPool())
})

test('a command without a seed gets real random values', () => {
  const drawWithoutSeed = (): unknown => withInputs({ ...inputs, seed: undefined }, () => randomUUID())

  expect(drawWithoutSeed()).not.toEqual(drawWithoutSeed())
})

test('a command that replaces `Math.random` does not affect the next one in its batch', () => {
  const expected = withInputs(inputs, () => Math.random())
  const original = Math.random

  // `withStandIns` swaps `Date` and `Math.random` only once for a whole batch of commands.
  const drawn = withStandIns(() => {
    withInputs(inputs, () => (Math.random = () => 0))
    return withInputs(inputs, () => Math.random())
  })

  expect(drawn).toBe(expected)
  expect(Math.random).toBe(original)
})
