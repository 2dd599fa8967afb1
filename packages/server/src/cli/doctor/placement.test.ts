import { expect, test } from 'vitest'
import { checkPlacement } from './placement.ts'

// Goal: doctor warns of a badly placed leader, and only then. Method: made-up round-trip times between three members.

type Status = Parameters<typeof checkPlacement>[0][number]

const members = [1n, 2n, 3n].map((id) => ({ id, name: `m${id}`, isLearner: false }))

interface Scenario {
  /** The ID of the leader: 1n is m1. */
  readonly leader: bigint
  /** Changes the status of each member. */
  readonly overrides?: (id: bigint) => Partial<Status>
  /** m1 and m2 are 1 ms apart, and m3 is this far from both. */
  readonly farMs?: number
}

/** Runs the check, and returns each finding as one line. */
function findings({ leader, overrides = () => ({}), farMs = 80 }: Scenario): string[] {
  const statuses = members.map(({ id: memberId }): Status => {
    const peers = members.filter(({ id }) => id !== memberId)
    const roundTrips = peers.map(({ id }) => {
      const involvesM3 = id === 3n || memberId === 3n
      return { id, microseconds: 1000 * (involvesM3 ? farMs : 1) }
    })
    const status = { header: { memberId }, leader, engine: 'raft', conditions: [], leaderPriority: 0, roundTrips }
    return Object.assign(status, overrides(memberId))
  })
  return checkPlacement(statuses, members).map(({ status, check, found }) => `${status} ${check}: ${found}`)
}

/** The finding about the leader's placement, which comes last. */
function leaderFinding(scenario: Scenario): string | undefined {
  return findings(scenario).at(-1)
}

test('shows the round trips, and warns of a distant leader', () => {
  expect(findings({ leader: 3n })).toEqual([
    'ok round trips m1: 1.0 ms to m2, 80.0 ms to m3',
    'ok round trips m2: 1.0 ms to m1, 80.0 ms to m3',
    'ok round trips m3: 80.0 ms to m1, 80.0 ms to m2',
    'warning leader placement: the leader m3 reaches a quorum in 80.0 ms, but m1 would need only 1.0 ms',
  ])
})

test('accepts a leader that is close to a quorum', () => {
  expect(leaderFinding({ leader: 2n })).toBe('ok leader placement: the leader m2 reaches a quorum in 1.0 ms')
})

test('does not warn of a small difference', () => {
  expect(leaderFinding({ leader: 3n, farMs: 8 })).toMatch(/^ok leader/)
})

test('does not warn if only one side measures a slow round trip', () => {
  // m3 measures 90 ms to both peers, but they measure 1 ms to it.
  const roundTrips = [1n, 2n].map((id) => ({ id, microseconds: 90_000 }))
  const slowAtM3 = (id: bigint): Partial<Status> => (id === 3n ? { roundTrips } : {})
  expect(leaderFinding({ leader: 3n, overrides: slowAtM3, farMs: 1 })).toMatch(/^ok leader/)
})

test('an unhealthy voter is neither a better leader nor part of a quorum', () => {
  // m1 has the highest priority, and with it m2 would be 1 ms from a quorum. But its disk is full.
  const conditions = [{ id: 1n, condition: 'disk-full' }]

  const preferM1 = (id: bigint): Partial<Status> => ({ conditions, leaderPriority: id === 1n ? 1 : 0 })

  expect(leaderFinding({ leader: 3n, overrides: preferM1 })).toMatch(/^ok leader/)
})

test('warns if a healthy voter has a higher priority than the leader', () => {
  const preferM2 = (id: bigint): Partial<Status> => ({ leaderPriority: id === 2n ? 5 : 0 })

  expect(leaderFinding({ leader: 1n, overrides: preferM2 })).toBe(
    'warning leader placement: m1 leads with priority 0, although m2 has priority 5',
  )
})

test('gives no advice for PBFT', () => {
  expect(findings({ leader: 3n, overrides: () => ({ engine: 'pbft' }) }).join()).not.toContain('leader placement')
})

test('shows nothing for servers that report no round trips', () => {
  expect(findings({ leader: 3n, overrides: () => ({ roundTrips: [] }) })).toEqual([])
})
