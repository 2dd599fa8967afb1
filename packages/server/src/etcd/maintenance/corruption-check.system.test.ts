import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { CheckedMember } from '../../../test/fixtures/etcd/checked-member.ts'
import { temporaryFolder } from '../../../test/fixtures/processes.ts'
import { hexadecimal } from '../../base/identity.ts'
import type { HashResult } from './hash-comparison.ts'

// A member halts if, and only if, a majority of the voters has other data. A check goes through the log: one member
// proposes a `hashRequest` with a random ID, and every member then proposes a `hashReport` with its hash.
//
// `CheckedMember` is member 1 of three voters, on fake timers. It starts as the leader, and its data has the hash
// `intact`. `receiveReport` applies another member's report. `foreignCheck` is an ID that member 1 has not requested.

/**
 * The hash of a store after one put of `key`, which takes it from revision 1 to 2. Members of other releases compute
 * the hash too, so it must never change.
 */
const intact: HashResult = { revision: 2, hash: 1568257304 }
const damaged: HashResult = { revision: 2, hash: 7 }
/** The ID of a check that the member under test has not requested. */
const foreignCheck = 5n

test('a restarted member starts a check, serves meanwhile, and passes with one other voter', async () => {
  using folder = temporaryFolder()
  const local = await new CheckedMember(folder.path).start()

  expect(local.proposed).toMatchObject([{ type: 'hashRequest' }, { type: 'hashReport', member: 1n, ...intact }])
  expect(local.isServing).toBe(true)
  // `passedAt` is the time of the last check that this member has passed, or 0.
  expect(local.checker.passedAt).toBe(0)

  await local.receiveReport(2n, intact)
  await local.receiveReport(3n, damaged)

  expect(local.halt).toBeUndefined()
  expect(local.checker.passedAt).toBeGreaterThan(0)
  // The damaged member 3 is counted and logged, but raises no alarm.
  expect(local.checker.differing).toBe(1)
  expect(local.errors).toEqual([expect.stringMatching(/0003 has hash 7 at revision 2.*the majority agrees/)])
  expect(local.member.alarms()).toEqual([])
})

test('only a majority of the voters, in the same check, can stop a member', async () => {
  using folder = temporaryFolder()
  const local = await new CheckedMember(folder.path).start()

  // Member 2 disagrees, so one more voter with its hash would make a majority. None of the next reports is that vote.
  await local.receiveReport(2n, damaged)
  await local.receiveReport(2n, damaged) // a repetition
  await local.receiveReport(4n, damaged) // from a non-voter
  await local.receiveReport(1n, damaged) // from the member itself
  await local.receiveReport(3n, damaged, foreignCheck) // for another check
  await local.receiveReport(3n, { ...damaged, revision: 3 }) // for another revision

  expect(local.halt).toBeUndefined()
  expect(local.checker.passedAt).toBe(0)
  expect(local.errors[0]).toContain('no majority agrees yet')

  await local.receiveReport(3n, damaged)
  expect(local.halt).toMatchObject({ code: 'diverged', message: expect.stringContaining('the majority has hash 7') })
})

test('after a failed check, a member serves again only when a new check has passed', async () => {
  using folder = temporaryFolder()
  const before = await new CheckedMember(folder.path).start()
  for (const member of [2n, 3n]) await before.receiveReport(member, damaged)

  // The member has halted, and left the file `diverged` in its folder. It restarts without a leader, so it cannot
  // request a check yet.
  const local = new CheckedMember(folder.path, { corruptionChecks: { atStartup: false, intervalMs: Infinity } })
  local.replica.leader = undefined
  await local.start()

  // A check that it has not requested may be an old one from its log, so passing that one does not count.
  local.member.store.apply({ type: 'hashRequest', check: foreignCheck })
  await local.receiveReport(2n, intact)
  expect(local.isServing).toBe(false)

  // With a leader, it requests a second check at once, and a third after 10 seconds without reports.
  local.replica.leader = hexadecimal(2n)
  await vi.advanceTimersByTimeAsync(15_000)
  expect(local.requests).toHaveLength(3)
  expect(local.isServing).toBe(false)

  await local.receiveReport(2n, intact)
  expect(local.isServing).toBe(true)
  expect(existsSync(join(folder.path, 'diverged'))).toBe(false)
})

test('with PBFT, reports stop nobody, since they could be forged', async () => {
  using folder = temporaryFolder()
  const local = await new CheckedMember(folder.path, { engine: 'pbft' }).start()

  local.member.store.apply({ type: 'hashRequest', check: foreignCheck })
  for (const member of [2n, 3n]) await local.receiveReport(member, damaged)

  expect(local.halt).toBeUndefined()
  expect(local.isServing).toBe(true)
  // The member has requested no check of its own either.
  expect(local.requests).toEqual([foreignCheck])
})
