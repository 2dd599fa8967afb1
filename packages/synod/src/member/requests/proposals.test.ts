import { crashFaults } from '../../core/index.ts'
import { expect, test } from 'vitest'
import type { MemberCore } from '../base/member-core.ts'
import { defaultMemberOptions } from '../base/options.ts'
import { Proposals } from './proposals.ts'

// `Proposals` collects submitted _operations_, packs them into one _batch_ at each `flush`, and forwards that to the
// leader. `repeat` sends the batches again whose response is overdue.

/**
 * Returns the `Proposals` of the follower b, whose leader is a. The rest of the member (its core) consists of stubs,
 * which `parts` may replace. An operation's _context_, to which its outcome would be reported, is always undefined.
 */
function followerProposals(parts: object): Proposals<undefined> {
  let sequence = 0
  const follower = {
    options: { ...defaultMemberOptions, self: 'b' },
    status: { leader: 'a', leading: false, term: 1, membership: { voters: [] } },
    links: { roundTrip: () => 0, backlog: () => 0 },
    faultModel: crashFaults,
    engine: { faultModel: crashFaults },
    ports: { clock: { now: () => 0 }, checksum: () => 0 },
    hooks: {},
    applyTime: { total: 0 },
    timers: { ensureWithin: () => {} },
    sequences: { take: () => ++sequence },
    transmit: () => {},
    ...parts,
  }
  const syncTime = (): number => 0
  return new Proposals(follower as unknown as MemberCore<undefined>, syncTime)
}

/** Returns the times at which a follower sends a batch of this size to a leader that does not respond. */
function forwardTimes(bytes: number): number[] {
  const times: number[] = []
  let now = 0
  const proposals = followerProposals({
    ports: { clock: { now: () => now }, checksum: () => 0 },
    transmit: () => times.push(now),
  })

  proposals.submit(new Uint8Array(bytes), undefined)
  proposals.flush()
  for (; now <= 1000; now += 100) proposals.repeat(now)
  return times
}

test('a large batch is forwarded again less often than a small one', () => {
  // The retry interval is 300 ms. A large batch waits one interval for every 4 MiB.
  expect(forwardTimes(100)).toEqual([0, 300, 600, 900])
  expect(forwardTimes(12 * 1024 * 1024)).toEqual([0, 900])
})

test('each batch has one preface, however many operations it has', () => {
  // A preface is an operation that the host puts at the start of each batch.
  const proposals = followerProposals({ hooks: { preface: () => ({ operation: Uint8Array.of(0) }) } })

  const operations = [Uint8Array.of(1), Uint8Array.of(2), Uint8Array.of(3)]
  // The preface counts as an outstanding operation too.
  const outstandingPerBatch = operations.length + 1

  for (const operation of operations) proposals.submit(operation, undefined)
  proposals.flush()
  expect(proposals.outstanding).toBe(outstandingPerBatch)

  for (const operation of operations) proposals.submit(operation, undefined)
  proposals.flush()
  expect(proposals.outstanding).toBe(2 * outstandingPerBatch)
})

test('an operation that does not fit in a message is rejected', () => {
  const proposals = followerProposals({})

  // The default limit is 14 MiB.
  const rejection = proposals.submit(new Uint8Array(16 * 1024 * 1024), undefined)

  expect(rejection?.detail).toEqual({ code: 'too-large' })
  expect(proposals.outstanding).toBe(0)
})
