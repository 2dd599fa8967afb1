import { crashFaults } from '../core/index.ts'
import { expect, test } from 'vitest'
import type { MemberCore } from './member-core.ts'
import { defaultMemberOptions } from './options.ts'
import { Proposals } from './proposals.ts'

function followerProposals(parts: object): Proposals<undefined> {
  const follower = {
    options: { ...defaultMemberOptions, self: 'b' },
    status: { leader: 'a', leading: false, term: 1, membership: { voters: [] } },
    links: { roundTrip: () => 0, backlog: () => 0 },
    faultModel: crashFaults,
    engine: { faultModel: crashFaults },
    ports: { clock: { now: () => 0 }, checksum: () => 0 },
    hooks: {},
    timers: { ensureWithin: () => {} },
    sequences: { take: () => 1 },
    transmit: () => {},
    ...parts,
  }
  return new Proposals(follower as unknown as MemberCore<undefined>)
}

/** When a follower sends a command of this size to a leader that does not respond. */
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

test('a large command is forwarded again less often than a small one', () => {
  expect(forwardTimes(100)).toEqual([0, 300, 600, 900])
  expect(forwardTimes(12 * 1024 * 1024)).toEqual([0, 900])
})

test('each command has one preface, however many operations it has', () => {
  const proposals = followerProposals({ hooks: { preface: () => ({ operation: Uint8Array.of(0) }) } })
  for (const operation of [1, 2, 3]) proposals.submit(Uint8Array.of(operation), undefined)
  expect(proposals.outstanding).toBe(4)
  proposals.flush()
  proposals.submit(Uint8Array.of(4), undefined)
  expect(proposals.outstanding).toBe(6)
})

test('an operation that does not fit in a message is rejected', () => {
  const proposals = followerProposals({})
  expect(proposals.submit(new Uint8Array(16 * 1024 * 1024), undefined)?.detail).toEqual({ code: 'too-large' })
  expect(proposals.outstanding).toBe(0)
})
