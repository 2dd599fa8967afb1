import { expect, test } from 'vitest'
import { defaultMemberOptions } from '../../../src/member/index.ts'
import { exactly, regionalLink, startLedByA } from '../../fixtures/member/slow-links.ts'

// A Raft follower fetches a snapshot in chunks. Over a long link, it requests many at once, and few of them twice.
//
// Times are simulated, in milliseconds. `timeWrites` makes `count` requests at each given member, `interval` apart, and
// returns their latencies. A failure counts as Infinity. `run(ms, until)` returns whether `until` became true in that
// time. `onFrame` sees each message between members, and drops it by returning false.

// When no chunk arrives for a while, the follower repeats its requests. After a stall, the new chunks then queue behind
// the duplicates. If the follower took that wait for another stall, it would cause more duplicates, again and again.
test('a snapshot transfer stops repeating its requests once a stalled link has recovered', () => {
  // This models a link of 10 Mbit/s. To keep the test small, the chunks and the bandwidth are both divided by 32.
  const snapshots = { ...defaultMemberOptions.snapshots, entries: 10, keepEntries: 1, chunkBytes: 8192 }
  const { cluster, timeWrites, messageTypeOf } = startLedByA('raft', {
    linksTo: { c: { roundTrip: 300, megabits: 10 / 32 } },
    options: { snapshots },
  })

  cluster.kill('c')
  // Enlarge the state, so that its snapshot has about 100 chunks. The writes then trigger that snapshot.
  for (const machine of cluster.machines.values()) machine.operations = Array.from({ length: 200_000 }, () => 0)
  timeWrites(['a'], { bytes: 4, count: 30, interval: 10 })
  cluster.run(1000)

  // The 21st chunk takes three seconds on the link from a to c. The link is restored at the next frame.
  const stall = { latency: exactly(3000) }
  let chunks = 0
  cluster.onFrame = (_from, _to, frame) => {
    const isChunk = messageTypeOf(frame) === 'chunk'
    if (isChunk) chunks++

    if (isChunk && chunks === 21) cluster.link('a>c').impair(stall)
    else cluster.link('a>c').restore(stall)
    return true
  }

  cluster.start('c')
  expect(cluster.run(60_000, () => cluster.logs.includes('c info installed a snapshot'))).toBe(true)
  // Of about 100 chunks, fewer than 40 were sent twice.
  expect(chunks).toBeLessThan(140)
})

test('a snapshot transfer keeps many requests in flight', () => {
  const snapshots = { ...defaultMemberOptions.snapshots, entries: 10, keepEntries: 1, chunkBytes: 32 }
  const { cluster, timeWrites, messageTypeOf } = startLedByA('raft', { links: regionalLink, options: { snapshots } })

  cluster.kill('c')
  timeWrites(['a'], { bytes: 4, count: 4000, interval: 0.05 })
  cluster.run(1000)

  const chunkTimes: number[] = []
  cluster.onFrame = (_from, _to, frame) => {
    if (messageTypeOf(frame) === 'chunk') chunkTimes.push(cluster.now)
    return true
  }
  cluster.start('c')
  expect(cluster.runUntilAgreed()).toBe(true)

  // With one request at a time, these chunks would take more than 400 round trips.
  expect(chunkTimes.length).toBeGreaterThan(400)
  const roundTrips = (Math.max(...chunkTimes) - Math.min(...chunkTimes)) / regionalLink.roundTrip
  expect(roundTrips).toBeLessThan(10)
})
