import { describe, expect, test } from 'vitest'
import {
  electionTimeout,
  expectWrite,
  rolesIn,
  startWithThreeWrites,
  termsOf,
} from '../../fixtures/member/failover-cluster.ts'

// PBFT with the option `fastFailover` replaces a primary that has failed, and keeps one that works. A PBFT cluster has
// the replicas a, b, c and d. Its terms are called views, and its elections view changes.
//
// The simulated cluster replicates a list of numbers. `run(ms, until)` returns whether `until` became true in that
// time. `expectWrite` appends a number through a member, and expects it to get this position within the time limit.

// The primary of view 0 is a, and that of view 1 is b. Once two of the four replicas demand a view change, the others
// join them.
describe('PBFT', () => {
  test('a faulty replica cannot force a view change, even while an honest one has lost the primary', () => {
    const cluster = startWithThreeWrites('pbft')

    // d plays the faulty replica: `resign` makes its engine demand a view change. `act` runs this as an event on d, and
    // `afterEngineCall` sends the engine's messages.
    cluster.act('d', () => {
      cluster.runningMember('d').engine.resign()
      cluster.runningMember('d').afterEngineCall()
    })

    // c loses its link from the primary, but must not join d's demand because of that.
    cluster.resetLink('a', 'c')
    cluster.dropMessages({ from: 'a', to: 'c' })
    cluster.run(3 * electionTimeout)
    // Only d has left view 0.
    expect(termsOf(cluster)).toEqual([0, 0, 0, 1])

    cluster.heal()
    expectWrite(cluster, { at: 'c', position: 4, withinMs: electionTimeout / 2 })
  })

  test('an idle cluster keeps a working primary, and replaces one that has lost power', () => {
    const cluster = startWithThreeWrites('pbft')

    cluster.run(3 * electionTimeout)
    expect(termsOf(cluster)).toEqual([0, 0, 0, 0])

    // A power cut closes no connections, so this failover has to wait for the timeout.
    cluster.powerCut('a')
    expect(cluster.run(1.5 * electionTimeout, () => cluster.leader() === 'b')).toBe(true)
  })
})

// A leader whose disk is too slow tells its engine to resign. During startup it must not, because the engine is not
// running yet.
test('a PBFT primary restarts on a slow disk while a client is waiting', () => {
  const cluster = startWithThreeWrites('pbft')
  const { leader } = rolesIn(cluster)
  cluster.kill(leader)

  // `onDisk` is called after each disk operation of any member. Stall the old primary's first sync after its restart.
  cluster.onDisk = (node) => {
    const isOldPrimarySyncing = node.id === leader && cluster.member(leader)?.disk.isSyncing === true
    if (!isOldPrimarySyncing) return
    cluster.onDisk = undefined
    node.diskStalledUntil = cluster.now + 3 * electionTimeout
  }
  cluster.start(leader)

  // This read is the waiting client. It runs the simulation until the restarted member responds.
  expect(cluster.read(leader)).toEqual([1, 2, 3])
})
