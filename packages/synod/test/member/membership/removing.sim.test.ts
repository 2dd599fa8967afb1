import { describe, expect, it } from 'vitest'
import { startWithFiveWrites } from '../../fixtures/member/membership-changes.ts'

// A member that is removed from a Raft cluster finds that out and halts, and the others continue.
//
// The simulated cluster replicates a list of numbers. `put(member, number, timeout?)` appends one, and returns its
// position or the failure. A membership change that succeeds returns its log `index`. `run(ms, until)` returns whether
// `until` became true in that time.

describe('a member that is removed', () => {
  it('learns of its removal, halts, and reports it on every later start', () => {
    const cluster = startWithFiveWrites()
    // Wait until each member has published its metadata in the membership. Otherwise the peers would disconnect the
    // removed member at once, and it could not receive its removal through the log.
    cluster.run(500)
    const [victim = 'b', other = 'c'] = cluster.followers()

    expect(cluster.change(other, { type: 'remove', id: victim })).toHaveProperty('index')
    expect(cluster.run(5_000, () => cluster.node(victim).halted !== undefined)).toBe(true)
    const halt = { code: 'removed', message: expect.stringContaining('its data directory may be deleted') }
    expect(cluster.node(victim).halted).toMatchObject(halt)

    // It found the removal in its own log.
    expect(cluster.node(victim).halted?.message).not.toContain('reported by member')
    // No member has logged a failure to publish its metadata.
    expect(cluster.logs.filter((line) => line.includes('cannot publish'))).toEqual([])

    cluster.kill(victim)
    cluster.start(victim)
    cluster.run(1_000)
    expect(cluster.node(victim).halted).toMatchObject(halt)
    expect(cluster.put(other, 6)).toBeTypeOf('number')
  })

  it('as the leader transfers leadership, and the others continue', () => {
    const cluster = startWithFiveWrites()
    const leader = cluster.leader() ?? 'a'
    const others = cluster.followers()
    const [other = 'b'] = others

    const answer = cluster.change(leader, { type: 'remove', id: leader })
    expect(answer).toMatchObject({ membership: { voters: others.toSorted() } })

    expect(cluster.run(5_000, () => cluster.node(leader).halted !== undefined)).toBe(true)
    expect(cluster.node(leader).halted).toMatchObject({ code: 'removed' })
    expect(cluster.node(leader).halted?.message).not.toContain('reported by member')
    expect(cluster.put(other, 6)).toBeTypeOf('number')
  })

  it('while it is down is told by a peer on restart, and does not disturb the cluster', () => {
    const cluster = startWithFiveWrites()
    const [victim = 'b', other = 'c'] = cluster.followers()
    cluster.kill(victim)
    cluster.run(500)

    cluster.change(other, { type: 'remove', id: victim })
    cluster.run(5_000)
    const { term } = cluster.runningMember(other).status

    cluster.start(victim)
    expect(cluster.run(2_000, () => cluster.node(victim).halted !== undefined)).toBe(true)
    expect(cluster.node(victim).halted).toMatchObject({
      code: 'removed',
      message: expect.stringMatching(/was removed from the cluster \(reported by member [abc]\)/),
    })
    expect(cluster.runningMember(other).status.term).toBe(term)
  })
})
