import { describe, expect, it } from 'vitest'
import type { Failure } from '../../src/core/index.ts'
import { isEngineFrame } from '../fixtures/member/frames.ts'
import { numbersFromTo, TallyCluster } from '../fixtures/member/tally-cluster.ts'
import { tallyOperation } from '../../src/testing/tally-machine.ts'

// Clients get correct responses when a Raft leader dies or messages are lost: a write is applied at most once, its
// outcome is reported truthfully, and a read is never stale. Pitfalls are listed by number in verify/pitfalls.md.
//
// The simulated cluster replicates a list of numbers. `put(member, number, timeout?)` appends one, and returns its
// position or the failure. `puts(from, to)` appends a range of them at the leader. `onFrame` sees each message between
// members, and drops it by returning false.

describe('a member', () => {
  it('applies requests in flight exactly once when the leader dies, without waiting for a timeout', () => {
    const cluster = new TallyCluster()
    cluster.startAll()
    const leader = cluster.leader() ?? 'a'
    const [follower = 'b'] = cluster.followers()

    // Submit in quick succession, so that the requests are at different stages when the leader dies.
    const outcomes: (number | Failure)[] = []
    for (let value = 1; value <= 20; value++) {
      const context = {
        applied: (position: number) => void outcomes.push(position),
        failed: (error: Failure) => void outcomes.push(error),
        readable: () => undefined,
      }
      cluster.runningMember(follower).submit(tallyOperation(value), context)
      cluster.run(0.3)
    }

    cluster.kill(leader)
    const before = cluster.now
    cluster.run(20_000, () => outcomes.length === 20)

    expect(cluster.now - before).toBeLessThan(3_000)
    expect(outcomes.every((outcome) => typeof outcome === 'number')).toBe(true)
    expect(cluster.machines.get(follower)?.operations.toSorted((x, y) => x - y)).toEqual(numbersFromTo(1, 20))
  })

  it('pitfall G2: reports Rejected if no leader accepted a write, and Unknown if one may have', () => {
    const cluster = new TallyCluster()
    cluster.startAll()
    cluster.puts(1, 3)
    const [follower = 'b', other = 'c'] = cluster.followers()
    const leader = cluster.leader() ?? 'a'

    // The leader appends the write, but cannot commit it.
    cluster.isolate(leader)
    const unknown = cluster.put(leader, 50)
    expect(unknown).toMatchObject({ name: 'Unknown' })

    // Without a quorum, there is no leader that could accept the next write.
    cluster.run(5_000)
    cluster.kill(other)
    cluster.run(5_000)
    const rejected = cluster.put(follower, 60)
    expect(rejected).toMatchObject({ name: 'Rejected', detail: { code: 'no-leader' } })

    // The rejected write is never applied.
    cluster.heal()
    cluster.start(other)
    expect(cluster.runUntilAgreed()).toBe(true)
    expect(cluster.machines.get(other)?.operations).not.toContain(60)
  })

  it('pitfalls D2, D3: a deposed leader serves no stale read, and retries it with the new leader', () => {
    const cluster = new TallyCluster()
    cluster.startAll()
    cluster.puts(1, 5)
    const old = cluster.leader() ?? 'a'

    cluster.isolate(old)
    const read = cluster.startRead(old)

    // The others elect a new leader and commit a write, while the read keeps waiting.
    cluster.run(3_000)
    expect(cluster.runningMember(old).status.leading).toBe(false)
    const successor = cluster.members.find((id) => id !== old && cluster.runningMember(id).status.leading) ?? 'a'
    expect(successor).not.toBe(old)
    expect(cluster.put(successor, 6)).toBe(6)
    expect(read.list).toBeUndefined()

    cluster.heal()
    cluster.run(5_000, () => read.list !== undefined)
    expect(read.list).toEqual(numbersFromTo(1, 6))
  })

  it('pitfall D4: a follower serves a read only after it has applied the read index', () => {
    const cluster = new TallyCluster()
    cluster.startAll()
    cluster.puts(1, 10)
    const [slow = 'b'] = cluster.followers()
    const leader = cluster.leader() ?? 'a'

    // Drop the engine's messages from the leader to this follower, but not the response with the read index.
    cluster.onFrame = (from, to, frame) => !(from === leader && to === slow && isEngineFrame(frame))
    expect(cluster.put(leader, 11)).toBe(11)

    const read = cluster.startRead(slow)
    cluster.run(20)
    expect(read.list).toBeUndefined()

    cluster.onFrame = undefined
    cluster.run(5_000, () => read.list !== undefined)
    expect(read.list).toEqual(numbersFromTo(1, 11))
  })
})
