import { describe, expect, it } from 'vitest'
import { DiskError } from '../../../src/core/index.ts'
import { BackgroundClient } from '../../fixtures/member/background-client.ts'
import { messageIn } from '../../fixtures/member/frames.ts'
import { TallyCluster } from '../../fixtures/member/tally-cluster.ts'

// A Raft follower gets its leader's snapshot even if the transfer is slow, or must be repeated.
//
// The simulated cluster replicates a list of numbers. `puts(from, to)` appends a range of them at the leader.
// `run(ms, until)` returns whether `until` became true in that time. `onFrame` sees each message between members, and
// drops it by returning false.

describe('a snapshot', () => {
  it('reaches a follower that fetches more slowly than its leader takes new ones', () => {
    const cluster = new TallyCluster({ seed: 7 })
    cluster.startAll()
    const [slow = 'b'] = cluster.followers()
    cluster.puts(1, 400)
    cluster.isolate(slow)
    cluster.puts(401, 701)

    // Only one chunk gets through every 800 ms. Meanwhile the leader takes four snapshots.
    let periodOfLastChunk = -1
    cluster.onFrame = (_from, to, frame) => {
      if (to !== slow || messageIn(frame).type !== 'chunk') return true
      const period = Math.floor(cluster.now / 800)
      const isFirstInPeriod = period !== periodOfLastChunk
      periodOfLastChunk = period
      return isFirstInPeriod
    }

    cluster.heal()
    // A write every 5 ms keeps the leader busy for all 10 seconds, so the follower cannot wait for a quiet moment.
    new BackgroundClient(cluster).submitSeries({ first: 702, count: 2_000, interval: 5 })

    expect(cluster.run(10_000, () => cluster.runningMember(slow).applied > 701)).toBe(true)
    expect(cluster.logs).toContain(`${slow} info installed a snapshot`)
    expect(cluster.runUntilAgreed()).toBe(true)
  })

  it('is fetched from its beginning if another member takes over as the sender', () => {
    const cluster = new TallyCluster({ seed: 7 })
    cluster.startAll()
    const firstSender = cluster.leader() ?? 'a'
    const [slow = 'b', secondSender = 'c'] = cluster.followers()
    cluster.isolate(slow)
    cluster.puts(1, 700)

    // Only the first chunk of the first sender arrives.
    const offsetsAskedOfSecond: number[] = []
    cluster.onFrame = (from, to, frame) => {
      const message = messageIn(frame)
      if (message.type === 'fetch' && to === secondSender) offsetsAskedOfSecond.push(message.offset)
      return message.type !== 'chunk' || from !== firstSender || message.offset === 0
    }
    cluster.heal()
    cluster.run(1000)

    cluster.kill(firstSender)

    expect(cluster.run(10_000, () => cluster.runningMember(slow).applied > 700)).toBe(true)
    expect(offsetsAskedOfSecond[0]).toBe(0)
  })

  it('that is unreadable right after its transfer is fetched again', () => {
    const cluster = new TallyCluster({ seed: 3 })
    cluster.startAll()
    const [slow = 'b'] = cluster.followers()

    // The first read of the fetched file fails.
    const { disk } = cluster.node(slow)
    const read = disk.read.bind(disk)
    let hasFailed = false
    disk.read = (name, offset, length, done) => {
      if (name !== 'snapshot-incoming' || hasFailed) return read(name, offset, length, done)

      hasFailed = true
      cluster.schedule.after(1, () => done(new DiskError('unreadable', 'it is bad')))
    }

    cluster.isolate(slow)
    cluster.puts(1, 200)
    cluster.heal()

    expect(cluster.runUntilAgreed()).toBe(true)
    expect(cluster.logs).toContain(`${slow} warn a fetched snapshot is damaged: it will be fetched again`)
    expect(cluster.runningMember(slow).phase).toBe('running')
  })
})
