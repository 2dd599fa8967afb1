import { describe, expect, it } from 'vitest'
import type { NodeId } from '../../../src/core/index.ts'
import { readContact } from '../../../src/member/index.ts'
import { messageIn } from '../../fixtures/member/frames.ts'
import { addVoter, addVoterAndWait, startWithFiveWrites, votersAt } from '../../fixtures/member/membership-changes.ts'

// A member that has lost its disk has forgotten its votes, so it must not return under its old name. The membership
// therefore records the ID of each member's disk, in that member's `contacts` entry. Pitfalls are listed by number in
// verify/pitfalls.md.
//
// The simulated cluster replicates a list of numbers. A membership change that succeeds returns its log `index`.
// `run(ms, until)` returns whether `until` became true in that time. `onFrame` sees each message between members, and
// drops it by returning false.

describe('pitfall A9: a member that was added', () => {
  it('has its disk ID in the membership before it votes', () => {
    const cluster = startWithFiveWrites()
    const recordedDisk = (id: NodeId): string | undefined =>
      readContact(cluster.runningMember('a').status.committedMembership.contacts[id]).disk

    addVoterAndWait(cluster, 'd')
    expect(recordedDisk('d')).toBe(cluster.runningMember('d').diskId)

    // The initial members' disk IDs are recorded too, once they have published them.
    const areAllRecorded = (): boolean =>
      ['a', 'b', 'c'].every((id) => recordedDisk(id) === cluster.runningMember(id).diskId)
    if (!areAllRecorded()) cluster.run(2_000, areAllRecorded)
    expect(areAllRecorded()).toBe(true)
  })

  it('is ignored, and so never votes, until the membership has its disk ID', () => {
    const cluster = startWithFiveWrites()
    // Drop the `change` message with which d publishes its disk ID.
    cluster.onFrame = (from, _to, frame) => from !== 'd' || messageIn(frame).type !== 'change'

    cluster.change('a', addVoter('d'))
    cluster.add('d')
    cluster.start('d')
    cluster.run(5_000)
    expect(votersAt(cluster, 'a')).toEqual(['a', 'b', 'c'])

    cluster.onFrame = undefined
    expect(cluster.run(5_000, () => votersAt(cluster, 'a').includes('d'))).toBe(true)
  })

  it('is refused with a wiped disk, even by a member that never saw the original disk', () => {
    const cluster = startWithFiveWrites()
    const [away = 'b'] = cluster.followers()
    cluster.kill(away)
    cluster.run(500)
    addVoterAndWait(cluster, 'd')

    cluster.kill('d')
    cluster.node('d').disk.wipe()

    // This member learns the disk ID only from the log.
    cluster.start(away)
    expect(cluster.run(5_000, () => votersAt(cluster, away).includes('d'))).toBe(true)

    for (const id of cluster.nodes.keys()) if (id !== away) cluster.kill(id)
    cluster.start('d')
    expect(cluster.run(3_000, () => cluster.node('d').halted !== undefined)).toBe(true)
    expect(cluster.node('d').halted).toMatchObject({
      code: 'lost-disk',
      message: expect.stringContaining(`member ${away} knows it with a different disk`),
    })
  })

  it('is refused even if its disk was wiped before it became a voter', () => {
    const cluster = startWithFiveWrites()
    expect(cluster.change('a', addVoter('d'))).toHaveProperty('index')
    cluster.add('d')
    cluster.start('d')

    // This is long enough for the peers to learn d's disk ID, but not for d to become a voter.
    cluster.run(5)
    cluster.kill('d')
    cluster.node('d').disk.wipe()

    cluster.start('d')
    cluster.run(5_000)

    expect(cluster.node('d').halted).toMatchObject({ code: 'lost-disk' })
    expect(votersAt(cluster, 'a')).toEqual(['a', 'b', 'c'])
  })

  it('cannot have its disk ID replaced', () => {
    const cluster = startWithFiveWrites()
    addVoterAndWait(cluster, 'd')

    // The request is refused whichever member it is sent to.
    const replaceDiskAt = (id: NodeId): unknown =>
      cluster.change(id, { type: 'update', id: 'd', contact: '{"v":1,"disk":"another"}' })
    for (const id of ['a', 'd'])
      expect(replaceDiskAt(id)).toMatchObject({ name: 'Rejected', detail: { code: 'lost-disk' } })
  })
})
