import { expect, test } from 'vitest'
import { present } from '../../../src/core/index.ts'
import { restart, startWithThreeWrites } from '../../fixtures/member/watermark-cluster.ts'

// A member's _watermark_ says how far its journal has reached, in which _run_ (the life of one process). Peers repeat
// it through `lastSeen`, so that the member notices if its directory was _reverted_ to an older copy. A false or very
// old watermark must not make it believe that.
//
// The simulated cluster replicates a list of numbers. `put(member, number, timeout?)` appends one, and returns its
// position or the failure.

test('one Byzantine peer cannot halt a member with a false watermark', () => {
  const cluster = startWithThreeWrites('pbft')
  // A watermark's `epoch` counts the member's starts. Member b claims to have seen d in an epoch far in the future.
  const seen = present(cluster.runningMember('b').lastSeen('d'), 'a watermark')
  cluster.runningMember('b').lastSeen = () => ({ ...seen, epoch: 2 ** 32 - 1 })

  // If d believed b, it would halt, and this fourth write would fail.
  restart(cluster, 'd')
  expect(cluster.put('d', 4)).toBe(4)
})

test('a peer that missed more starts than the member remembers does not report a revert', () => {
  const cluster = startWithThreeWrites('raft')
  cluster.kill('a')

  // A member remembers its last 64 runs. So when a returns, it repeats a watermark from a run that b no longer knows.
  // An unknown run is normally the sign of a revert, and would halt b.
  for (let i = 0; i < 70; i++) restart(cluster, 'b')
  restart(cluster, 'a')

  expect(cluster.put('b', 4)).toBe(4)
})
