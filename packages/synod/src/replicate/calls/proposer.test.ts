import { expect, test } from 'vitest'
import {
  appliedWith,
  callTimeout,
  scriptedProposer,
  sessionAndSequenceOf,
  sessionOpened,
  stopping,
} from '../../../test/fixtures/replicate/scripted-proposer.ts'
import { Rejected, Unknown } from '../../core/index.ts'
import type { Applied } from '../base/local-member.ts'

// The proposer opens a _session_, and numbers its commands within it, so that the members recognize a retry. These
// tests check what it retries, with which number, and whether the caller sees `Rejected` (certainly not applied) or
// `Unknown`. `scriptedProposer` takes the responses to the operations that the proposer will send, in order.

/** A command that is applied without an outcome has found its session expired. */
const sessionExpired: Applied = { outcome: undefined, session: 1 }

const timedOut = new Unknown('no answer in time', { code: 'timeout' })
const noLeader = new Rejected('no leader', { code: 'no-leader' })

test('pitfall G1: a command that times out is retried with the same sequence number', async () => {
  const { proposer, submitted } = scriptedProposer(sessionOpened(1), timedOut, noLeader, appliedWith(7), appliedWith(8))

  expect(await proposer.propose('x')).toBe(7)
  expect(await proposer.propose('y')).toBe(8)

  expect(sessionAndSequenceOf(submitted)).toEqual(['1/1', '1/1', '1/1', '1/2'])
})

test('a command whose only attempt is rejected is reported as rejected', async () => {
  const { proposer } = scriptedProposer(sessionOpened(1), stopping)

  await expect(proposer.propose('x')).rejects.toBe(stopping)
})

test('pitfall G2: a command that may have been applied is never reported as rejected', async () => {
  const { proposer } = scriptedProposer(sessionOpened(1), timedOut, stopping)

  await expect(proposer.propose('x')).rejects.toBe(timedOut)
})

test('a command whose first attempt finds its session expired is sent again in a new session', async () => {
  const { proposer, submitted } = scriptedProposer(sessionOpened(1), sessionExpired, sessionOpened(2), appliedWith(7))

  expect(await proposer.propose('x')).toBe(7)

  expect(sessionAndSequenceOf(submitted)).toEqual(['1/1', '2/1'])
})

test('a command whose retry finds its session expired has an unknown outcome', async () => {
  // The first attempt may have been applied, and a new session would not recognize the command.
  const { proposer } = scriptedProposer(sessionOpened(1), timedOut, sessionExpired)

  await expect(proposer.propose('x')).rejects.toMatchObject({ name: 'Unknown', detail: { code: 'forgotten' } })
})

test('a command is retried until the timeout while there is no leader', async () => {
  const neverALeader = Array.from({ length: 2 * callTimeout }, () => noLeader)
  const { proposer, submitted } = scriptedProposer(sessionOpened(1), ...neverALeader)

  await expect(proposer.propose('x')).rejects.toBe(noLeader)

  // In the script, opening the session takes one unit of time, and so does each attempt.
  const attempts = callTimeout - 1
  expect(sessionAndSequenceOf(submitted)).toEqual(Array.from({ length: attempts }, () => '1/1'))
})
