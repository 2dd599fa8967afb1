import { crashFaults, type Command } from '../../core/index.ts'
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
    syncTimes: { usualOfQuorum: 0 },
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

/** A follower that has been given `count` operations, each of which fills a batch. */
function busyFollower(count: number): {
  proposals: Proposals<undefined>
  clock: { time: number }
  forwards: { sequence: number; lowest: number }[]
} {
  const clock = { time: 0 }
  const forwards: { sequence: number; lowest: number }[] = []
  const proposals = followerProposals({
    options: {
      ...defaultMemberOptions,
      self: 'b',
      proposals: { ...defaultMemberOptions.proposals, commandBytes: 100 },
    },
    ports: { clock: { now: () => clock.time }, checksum: () => 0 },
    effects: { appended: 1, durable: 0 },
    transmit: (_: string, { command, lowest }: { command: Command; lowest: number }) =>
      forwards.push({ sequence: command.sequence, lowest }),
  })

  for (let i = 0; i < count; i++) proposals.submit(new Uint8Array(100), undefined)
  proposals.flush()
  return { proposals, clock, forwards }
}

test('a follower has one more full batch in flight than a leader', () => {
  const { forwards } = busyFollower(10)

  expect(forwards).toHaveLength(defaultMemberOptions.proposals.undecided + 1)
})

test('after a refusal, a follower starts over only once its later batches are refused too', () => {
  const { proposals, clock, forwards } = busyFollower(2)
  forwards.length = 0

  // Batch 2 is lost, and is resent. Its `lowest` must not let the leader forget the refusal of batch 1.
  proposals.handleRefusal('a', { type: 'refused', term: 1, sequence: 1, reason: 'overloaded' })
  clock.time = 300
  proposals.repeat(clock.time)
  proposals.flush()
  expect(forwards.splice(0)).toEqual([{ sequence: 2, lowest: 0 }])

  proposals.handleRefusal('a', { type: 'refused', term: 1, sequence: 2, reason: 'overloaded' })
  clock.time = 400
  proposals.flush()
  expect(forwards).toEqual([
    { sequence: 3, lowest: 2 },
    { sequence: 4, lowest: 2 },
  ])
})
