import { expect, test } from 'vitest'
import { present } from '../../src/core/index.ts'
import { defaultMemberOptions } from '../../src/member/index.ts'
import { ignoreOutcome, TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: a snapshot takes small steps, but does not fall behind the journal.
// Method: the leader's state machine has an endless snapshot, whose pieces are counted. The options make a snapshot
// begin after 10 entries, and take one piece in each step. All times are virtual.
//
// The members of a `TallyCluster` replicate a list of numbers. `puts(from, to)` appends a range of them, by default at
// the leader.

const pieceBytes = 1000

/** Starts a cluster that has applied one write. `member` is the leader. */
function startCluster() {
  const snapshots = { ...defaultMemberOptions.snapshots, entries: 10, piecesPerTurn: 1 }
  const cluster = new TallyCluster({ engine: 'raft', options: { snapshots, segmentBytes: 1024 * 1024 } })
  cluster.startAll()
  cluster.puts(1, 1)
  const leader = present(cluster.leader(), 'a leader')
  return { cluster, leader, member: cluster.runningMember(leader) }
}

test('a snapshot writes as much as the journal does, and no more than its steps otherwise', () => {
  const { cluster, leader, member } = startCluster()

  // Give the leader an endless snapshot, and write until it has begun.
  let written = 0
  const next = (): Uint8Array => {
    written += pieceBytes
    return new Uint8Array(pieceBytes)
  }
  Object.assign(member.machine, { snapshot: () => ({ next, close: () => {} }) })
  for (let value = 2; written === 0; value++) cluster.puts(value, value)

  // While the cluster is idle, the snapshot takes one step per millisecond, with one piece each.
  const beforeIdle = written
  cluster.run(100)
  expect(written - beforeIdle).toBeLessThanOrEqual(101 * pieceBytes)

  // After a large write, it catches up with the journal, which would take 900 ms at that pace.
  cluster.act(leader, () => member.submit(new Uint8Array(900_000), ignoreOutcome))
  cluster.run(100)
  expect(written).toBeGreaterThanOrEqual(900_000)
})

test('a snapshot ends when its state machine halts the member, even if it is behind the journal', () => {
  const { cluster, leader, member } = startCluster()

  // Give the leader an endless snapshot that fails at the piece `failsAt`, and write until it has begun.
  let pieces = 0
  let failedPieces = 0
  let failsAt = Infinity
  const next = (): Uint8Array | undefined => {
    pieces++
    if (pieces < failsAt) return new Uint8Array(pieceBytes)

    member.halt({ code: 'disk', message: 'the state cannot be read' })
    failedPieces++
    // A snapshot that kept asking would otherwise hang this test.
    return failedPieces < 100 ? new Uint8Array(0) : undefined
  }
  Object.assign(member.machine, { snapshot: () => ({ next, close: () => {} }) })
  for (let value = 2; pieces === 0; value++) cluster.puts(value, value)

  // A large write makes the snapshot catch up by about 900 pieces. The state machine fails in the middle of those.
  cluster.act(leader, () => member.submit(new Uint8Array(900_000), ignoreOutcome))
  failsAt = pieces + 500
  cluster.run(100)

  expect(failedPieces).toBe(1)
})
