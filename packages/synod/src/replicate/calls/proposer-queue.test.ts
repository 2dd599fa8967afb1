import { expect, test } from 'vitest'
import {
  appliedWith,
  scriptedProposer,
  sessionAndSequenceOf,
  sessionOpened,
} from '../../../test/fixtures/replicate/scripted-proposer.ts'

// Commands wait in the proposer's queue until it has opened a session, and has capacity to send them. A command that
// fails there is `Rejected`. `scriptedProposer` takes the responses to the operations that it will send, in order.

test('a session is opened only once the member knows how often it was started', async () => {
  const { proposer, submitted, incarnation } = scriptedProposer(sessionOpened(1), appliedWith(7))
  // The incarnation, the number of starts, is 0 until the member has read its directory. After that it is 1.
  incarnation.mockReturnValueOnce(0)

  // The test calls `advance` for a first try, which finds the incarnation 0. The proposer's own alarm tries again.
  const result = proposer.propose('x')
  proposer.advance()

  expect(await result).toBe(7)
  expect(submitted[0]).toEqual({ type: 'open', member: 'a', opening: 1 })
})

test('a command that times out behind others in flight is rejected, and never sent', async () => {
  // The proposer sends at most this many commands at once. The script's clock advances with each of them, and so gets
  // far beyond the timeout of the one that is left waiting.
  const inFlightMax = 5000
  const responses = Array.from({ length: inFlightMax }, () => appliedWith(1))
  const { proposer, submitted } = scriptedProposer(sessionOpened(1), ...responses)

  const results = await Promise.allSettled(Array.from({ length: inFlightMax + 1 }, async () => proposer.propose('x')))

  const [lastSent, leftWaiting] = results.slice(-2)
  expect(lastSent).toEqual({ status: 'fulfilled', value: 1 })
  expect(leftWaiting).toMatchObject({ reason: { name: 'Rejected', detail: { code: 'overloaded' } } })
  expect(sessionAndSequenceOf(submitted)).toHaveLength(inFlightMax)
  expect(proposer.count).toBe(0)
})

test('a command that is aborted while it waits is rejected, and never sent', async () => {
  const { proposer, submitted } = scriptedProposer(sessionOpened(1), appliedWith(7))
  const controller = new AbortController()
  const aborted = proposer.propose('x', { signal: controller.signal })
  const other = proposer.propose('y')

  controller.abort()

  await expect(aborted).rejects.toMatchObject({ name: 'Rejected', detail: { code: 'aborted' } })
  expect(await other).toBe(7)
  expect(submitted).toMatchObject([{ type: 'open' }, { sequence: 1, text: '"y"' }])
})
