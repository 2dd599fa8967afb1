import { setImmediate as nextTick } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { Budget } from './budget.ts'
import { limitsFor } from './limits.ts'
import { Share } from './share.ts'

// Checks how the calls of several connections wait for a member's memory budget. Each connection has one `Share`. Its
// `begin` returns undefined if a call may start at once, and otherwise a promise that resolves when its turn comes.

const mebibyte = 2 ** 20
/**
 * The budget for a heap of 256 MiB. It allows 32 MiB of decoded input in all, and 2 MiB of results per connection. A
 * call is admitted while the use is below the limit, whatever its own size. So one input of 40 MiB gets in, and then
 * makes the others wait.
 */
const newBudget = (): Budget => new Budget(limitsFor(256 * mebibyte))

/**
 * Returns what a call takes from the budget. `inputSize` is the size of its input once that is decoded, and `length`
 * that of its message. `Share` updates `isDecoded` and `reserved`.
 */
function claimOf(inputSize: number, { isCommand = true } = {}) {
  return { length: 1, inputSize, isCommand, cancelled: false, isDecoded: false, reserved: 0 }
}

test('connections take turns to decode their inputs, and a small read does not wait', async () => {
  const budget = newBudget()
  const shares = { a: new Share(budget), b: new Share(budget) }
  const first = claimOf(40 * mebibyte)
  expect(shares.a.begin(first)).toBeUndefined()

  const admitted: string[] = []
  const serve = async (name: 'a' | 'b'): Promise<void> => {
    const claim = claimOf(40 * mebibyte)
    await shares[name].begin(claim)
    admitted.push(name)
    shares[name].finish(claim)
  }

  // All four wait behind `first`. Although both of a's calls arrive before b's, the connections must then alternate.
  const calls = [serve('a'), serve('a'), serve('b'), serve('b')]
  await nextTick()
  expect(admitted).toEqual([])
  expect(shares.a.begin(claimOf(0, { isCommand: false }))).toBeUndefined()

  shares.a.finish(first)
  await Promise.all(calls)

  expect(admitted).toEqual(['a', 'b', 'a', 'b'])
})

test("a connection's queries pause until the next tick once they have run for long", () => {
  const budget = newBudget()
  const share = new Share(budget)

  // A connection's queries may run for 100 ms between two ticks.
  share.ranQuery(150)
  expect(share.mayRunQuery).toBe(false)
  expect(new Share(budget).mayRunQuery).toBe(true)

  share.tick()
  expect(share.mayRunQuery).toBe(true)
})

test('a closed connection returns all that it has taken', async () => {
  const budget = newBudget()
  const share = new Share(budget)
  // The connection also has some bytes in its buffers.
  share.updateBuffers({ unsent: 5, partialInput: 5 })

  // The three calls end up in different stages:
  //
  // 1. The first gets all it needs. Its result of 10 MiB uses up the connection's space for results.
  // 2. The second uses up the space for inputs, and waits for space for its result.
  // 3. The third waits to decode its input.
  const claims = [claimOf(1), claimOf(40 * mebibyte), claimOf(1)]
  const calls = claims.map(async (claim) => {
    await share.begin(claim)
    await share.reserveResult(claim, 10 * mebibyte)
  })
  await nextTick()

  for (const claim of claims) claim.cancelled = true
  share.close()
  const outcomes = await Promise.allSettled(calls)
  for (const claim of claims) share.finish(claim)

  expect(outcomes.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'rejected'])
  expect(budget).toMatchObject({ calls: 0, input: 0, partialInput: 0, decodedInput: 0, unsent: 0, reserved: 0 })
})
