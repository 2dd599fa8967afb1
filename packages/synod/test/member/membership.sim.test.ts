import { beforeEach, describe, expect, it } from 'vitest'
import { crc32, membersOf, openFrame, type Failure, type MembershipChange, type NodeId } from '../../src/core/index.ts'
import { readContact, readPeerMessage, type MembershipChanged } from '../../src/member/index.ts'
import { raftCodec } from '../../src/protocols/raft/index.ts'
import type { VirtualDisk } from '../../src/simulator/index.ts'
import { TallyCluster as Cluster } from '../fixtures/member/tally-cluster.ts'

// Goal: members can be added and removed while the cluster runs, and a member that has lost its disk cannot return.
// Method: each test begins with three simulated Raft members a, b and c, which have applied five writes. `cluster.cut`
// holds the broken links as "from>to", and `cluster.onFrame` drops a frame by returning false.
//
// A member's _contact_ is its metadata in the membership, as JSON. It has the ID of the member's disk, once the member
// has published that. A member sends a membership change to the leader as a `change` message, and gets `changing` back.
//
// The members of a `TallyCluster` replicate a list of numbers. `put(member, number, timeout?)` appends one, and returns
// its position or the failure. `puts(from, to)` appends a range of them, by default at the leader. `present(id)`
// returns a running member. `run(ms, until?)` advances the simulated time, and returns whether `until` became true.

/** Returns the type of the message in a frame. */
function messageTypeOf(frame: Uint8Array): string {
  return readPeerMessage(openFrame(frame, crc32), raftCodec).type
}

function addVoter(id: NodeId): MembershipChange {
  return { type: 'addVoter', id, contact: '{"v":1}' }
}

function addLearner(id: NodeId): MembershipChange {
  return { type: 'addLearner', id, contact: '{"v":1}' }
}

/** Whether there is a leader, and every running member has applied everything that is decided there. */
function isSettled(cluster: Cluster): boolean {
  const leader = cluster.leader()
  if (leader === undefined) return false
  const { committedMembership, decided } = cluster.present(leader).status
  return membersOf(committedMembership).every((id) => (cluster.nodes.get(id)?.member?.applied ?? decided) === decided)
}

function votersAt(cluster: Cluster, id: NodeId): readonly NodeId[] {
  return cluster.member(id)?.status.committedMembership.voters ?? []
}

/** Adds a machine, and waits until it is a voter. */
function join(cluster: Cluster, id: NodeId): void {
  const leader = cluster.leader() ?? 'a'
  expect(cluster.change(leader, addVoter(id))).toHaveProperty('index')
  cluster.add(id)
  cluster.start(id)

  const isVoter = (): boolean => votersAt(cluster, cluster.leader() ?? 'a').includes(id)
  expect(cluster.run(10_000, () => isVoter() && isSettled(cluster))).toBe(true)
}

// These helpers damage a member's journal, whose format is in docs/contribute/formats.md. Each record has a header,
// then the engine's fields ("control"), and then the commands ("payload"). The header says how far the journal was
// synced, so recovery can tell corruption before it from a torn write. An idle journal appends a record for only that
// purpose, a _mark_.

const segment = 'journal-0000000001'
const recordHeaderBytes = 40
const controlLengthOffset = 8

function segmentOf(disk: VirtualDisk): Buffer {
  return Buffer.from(disk.files.get(segment)?.bytes ?? [])
}

/** The offsets of the records in the first segment. Each record begins with the letters SYNR. */
function recordsOf(disk: VirtualDisk): number[] {
  return [...segmentOf(disk).toString('latin1').matchAll(/SYNR/g)].map(({ index }) => index)
}

/** Corrupts all records, but in the last one only the payload. Its header proves that the earlier ones were synced. */
function corruptAllButLastHeader(disk: VirtualDisk): void {
  const records = recordsOf(disk)
  const first = records.at(0) ?? 0
  const last = records.at(-1) ?? 0
  const controlBytes = segmentOf(disk).readUInt32LE(last + controlLengthOffset)

  disk.corrupt(segment, first, last - first)
  disk.corrupt(segment, last + recordHeaderBytes + controlBytes, 1)
}

let cluster: Cluster
beforeEach(() => {
  cluster = new Cluster()
  cluster.startAll()
  cluster.puts(1, 5)
})

describe('a member that is added', () => {
  it('as a voter is a learner until it has caught up, and then a voter everywhere', () => {
    const [follower = 'b'] = cluster.followers()

    const answer = cluster.change(follower, addVoter('d'))
    expect(answer).toMatchObject({ membership: { voters: ['a', 'b', 'c'], learners: ['d'], joining: ['d'] } })

    cluster.add('d')
    cluster.start('d')
    expect(cluster.run(10_000, () => votersAt(cluster, follower).includes('d'))).toBe(true)
    expect(cluster.run(1_000, () => votersAt(cluster, 'd').includes('d'))).toBe(true)

    expect(cluster.put('d', 6)).toBe(6)
    expect(cluster.read('d')).toEqual([1, 2, 3, 4, 5, 6])
  })

  it('catches up from a snapshot if the log was compacted', () => {
    cluster.puts(6, 400)

    join(cluster, 'd')

    expect(cluster.logs).toContain('d info installed a snapshot')
    expect(cluster.read('d')).toHaveLength(400)
  })

  it('as a learner stays one until it is promoted, which requires that it has caught up', () => {
    const [follower = 'b'] = cluster.followers()

    expect(cluster.change(follower, addLearner('d'))).toHaveProperty('index')
    const refused = { name: 'Rejected', detail: { code: 'not-caught-up' } }
    expect(cluster.change(follower, { type: 'promote', id: 'd' })).toMatchObject(refused)

    cluster.add('d')
    cluster.start('d')
    cluster.run(5_000)
    expect(votersAt(cluster, follower)).toEqual(['a', 'b', 'c'])

    expect(cluster.change(follower, { type: 'promote', id: 'd' })).toMatchObject({
      membership: { voters: ['a', 'b', 'c', 'd'] },
    })
  })

  it('publishes its disk ID again if the entry is lost with the leader', () => {
    const leader = cluster.leader() ?? 'a'
    const others = cluster.followers()
    const [other = 'b'] = others
    expect(cluster.change(other, addVoter('d'))).toHaveProperty('index')
    cluster.add('d')

    // When d publishes its disk ID, cut the leader off from the other voters. The entry then reaches only d.
    cluster.onFrame = (from, to, frame) => {
      if (to === leader && from === 'd' && messageTypeOf(frame) === 'change')
        for (const id of others) cluster.cut.add(`${leader}>${id}`)
      return true
    }
    cluster.start('d')
    const hasDiskInLog = (): boolean => {
      const { membership, committedMembership } = cluster.present('d').status
      return [membership, committedMembership].some(({ contacts }) => readContact(contacts['d']).disk !== undefined)
    }
    expect(cluster.run(5_000, hasDiskInLog)).toBe(true)

    cluster.kill(leader)
    expect(readContact(cluster.present('d').status.committedMembership.contacts['d']).disk).toBeUndefined()

    // The others elect a leader that lacks the entry. d misses that leader's first entry, which would overwrite it.
    for (const id of others) cluster.cut.add(`${id}>d`)
    expect(cluster.run(10_000, () => cluster.leader() !== undefined)).toBe(true)
    cluster.run(500)

    cluster.heal()
    expect(cluster.run(10_000, () => votersAt(cluster, 'd').includes('d'))).toBe(true)
    expect(cluster.present('d').status.leader).not.toBe(leader)
  })

  it('is subject to the learner limit, and needs a unique address', () => {
    const learnerAt = (id: NodeId, url: string): MembershipChange => ({
      type: 'addLearner',
      id,
      contact: JSON.stringify({ v: 1, peerUrls: [url] }),
    })
    expect(cluster.change('a', learnerAt('d', 'http://d:1'))).toHaveProperty('index')

    const outcome = (change: MembershipChange): unknown => cluster.change('b', change)
    expect(outcome(learnerAt('e', 'http://d:1'))).toMatchObject({ name: 'Rejected', detail: { code: 'exists' } })
    expect(outcome(learnerAt('e', 'http://e:1'))).toMatchObject({
      name: 'Rejected',
      detail: { code: 'too-many-learners' },
    })
    expect(outcome(learnerAt('e', 'nowhere'))).toMatchObject({ name: 'Rejected', detail: { code: 'malformed' } })
    const moved = { type: 'update', id: 'a', contact: '{"v":1,"peerUrls":["http://d:1"]}' } as const
    expect(outcome(moved)).toMatchObject({ name: 'Rejected', detail: { code: 'exists' } })
  })
})

describe('a joined member that has lost its membership records', () => {
  // Each row gives the records that are corrupted, like the arguments of `slice`.
  it.each([
    ['the first entries', 2, 3],
    ['everything but the final mark', 0, -1],
  ])('is repaired by the leader after losing %s, and can then lead', (_, first, end) => {
    join(cluster, 'd')
    cluster.run(100)
    cluster.kill('d')

    const { disk } = cluster.node('d')
    const records = recordsOf(disk)
    const offsetOf = (record: number): number => records.at(record) ?? 0
    disk.corrupt(segment, offsetOf(first), offsetOf(end) - offsetOf(first))

    // While no peer reaches it, d knows no membership at all.
    for (const id of ['a', 'b', 'c']) cluster.cut.add(`${id}>d`)
    cluster.start('d')
    cluster.run(500)
    expect(cluster.node('d').halted).toBeUndefined()
    const { repairing, membership } = cluster.present('d').status
    expect({ repairing, voters: membership.voters }).toEqual({ repairing: true, voters: [] })
    expect(cluster.present('d').health.condition).toBe('repairing')

    cluster.heal()
    expect(cluster.run(10_000, () => !cluster.present('d').status.repairing)).toBe(true)

    // The leader must first learn from d's next health report that d is repaired.
    cluster.run(50)
    cluster.present(cluster.leader() ?? 'a').transfer('d')
    expect(cluster.run(5_000, () => cluster.present('d').status.leading)).toBe(true)
    expect(cluster.put('d', 6)).toBe(6)
    expect(cluster.read('d')).toEqual([1, 2, 3, 4, 5, 6])
  })
})

describe('a membership change', () => {
  it('that is resent after a lost response is appended once and gets one response', () => {
    const [follower = 'b'] = cluster.followers()
    let lost = 0
    let answers = 0
    let answer: unknown
    // The first three responses to the follower are lost.
    cluster.onFrame = (_from, to, frame) => {
      if (to !== follower || messageTypeOf(frame) !== 'changing') return true

      lost++
      return lost > 3
    }

    cluster.present(follower).change([addLearner('d')], (outcome) => {
      answers++
      answer = outcome
    })
    cluster.run(5_000)

    expect(lost).toBeGreaterThan(3)
    expect(answers).toBe(1)
    expect(answer).toMatchObject({ membership: { learners: ['d'] } })
  })

  it('waits for the previous change', () => {
    const outcomes: unknown[] = []

    for (const [i, id] of ['d', 'e', 'f'].entries()) {
      cluster.present(['a', 'b', 'c'][i] ?? 'a').change([addVoter(id)], (outcome) => outcomes.push(outcome))
    }

    expect(cluster.run(5_000, () => outcomes.length === 3)).toBe(true)
    for (const outcome of outcomes) expect(outcome).toHaveProperty('index')
    expect(cluster.present('a').status.membership.joining).toEqual(['d', 'e', 'f'])
  })

  it('times out on a member that has not been admitted yet', () => {
    const alone = new Cluster()
    alone.start('a')

    const outcome = alone.change('a', addLearner('d'))
    expect(alone.present('a').phase).toBe('joining')
    expect(outcome).toMatchObject({ name: 'Rejected', detail: { code: 'no-leader' } })
  })

  it('that would lose the quorum is refused, with the counts in the message', () => {
    const [down = 'b', other = 'c'] = cluster.followers()
    cluster.kill(down)
    cluster.run(1_000)

    const leader = cluster.leader() ?? 'a'
    const refused = cluster.change(leader, { type: 'remove', id: other })

    expect(refused).toMatchObject({ name: 'Rejected', detail: { code: 'loses-quorum' } })
    expect(refused).toHaveProperty(
      'message',
      expect.stringMatching(/2 of 2 voters would be needed for a quorum, but . is unreachable/),
    )
  })

  it('pitfall G2: with an unknown outcome is never reported as applied or rejected', () => {
    const outcomes = { Changed: 0, Rejected: 0, Unknown: 0 }

    // In each run, the leader fails 0.1 ms later after the request than in the previous one.
    for (let step = 0; step < 60; step++) {
      const isResponseLost = step % 2 !== 0
      const leaderFault = step % 3 === 0 ? 'isolated' : 'killed'
      const trial = new Cluster({ seed: 100 + step })
      trial.startAll()
      const leader = trial.leader() ?? 'a'
      const [follower = 'b'] = trial.followers()
      let outcome: MembershipChanged | Failure | undefined

      trial.onFrame = (_from, _to, frame) => !isResponseLost || messageTypeOf(frame) !== 'changing'
      trial.present(follower).change([addLearner('d')], (result) => (outcome = result))
      trial.run(step * 0.1)
      if (leaderFault === 'isolated') trial.isolate(leader)
      else trial.kill(leader)
      trial.run(15_000, () => outcome !== undefined)

      // End the faults, to see what has really happened.
      trial.heal()
      trial.onFrame = undefined
      if (leaderFault === 'killed') trial.start(leader)
      trial.run(10_000, () => isSettled(trial))
      const isAdded = membersOf(trial.present(follower).status.committedMembership).includes('d')

      if (outcome === undefined) throw new Error('it was never answered')
      const reported = 'membership' in outcome ? 'Changed' : outcome.name
      outcomes[reported]++
      if (reported !== 'Unknown') expect(isAdded, `after ${step}`).toBe(reported === 'Changed')
    }

    expect(outcomes.Changed).toBeGreaterThan(0)
    expect(outcomes.Unknown).toBeGreaterThan(0)
  })
})

describe('a member that is removed', () => {
  it('learns of its removal, halts, and reports it on every later start', () => {
    // Wait until the members have published their contacts. Without one, a removed member loses its link at once.
    cluster.run(500)
    const [victim = 'b', other = 'c'] = cluster.followers()

    expect(cluster.change(other, { type: 'remove', id: victim })).toHaveProperty('index')
    expect(cluster.run(5_000, () => cluster.node(victim).halted !== undefined)).toBe(true)
    const halt = { code: 'removed', message: expect.stringContaining('its data directory may be deleted') }
    expect(cluster.node(victim).halted).toMatchObject(halt)

    // It found the removal in its own log.
    expect(cluster.node(victim).halted?.message).not.toContain('reported by member')
    expect(cluster.logs.filter((line) => line.includes('cannot publish'))).toEqual([])

    cluster.kill(victim)
    cluster.start(victim)
    cluster.run(1_000)
    expect(cluster.node(victim).halted).toMatchObject(halt)
    expect(typeof cluster.put(other, 6)).toBe('number')
  })

  it('as the leader transfers leadership, and the others continue', () => {
    const leader = cluster.leader() ?? 'a'
    const others = cluster.followers()
    const [other = 'b'] = others

    const answer = cluster.change(leader, { type: 'remove', id: leader })
    expect(answer).toMatchObject({ membership: { voters: others.toSorted() } })

    expect(cluster.run(5_000, () => cluster.node(leader).halted !== undefined)).toBe(true)
    expect(cluster.node(leader).halted).toMatchObject({ code: 'removed' })
    expect(cluster.node(leader).halted?.message).not.toContain('reported by member')
    expect(typeof cluster.put(other, 6)).toBe('number')
  })

  it('while it is down is told by a peer on restart, and does not disturb the cluster', () => {
    const [victim = 'b', other = 'c'] = cluster.followers()
    cluster.kill(victim)
    cluster.run(500)

    cluster.change(other, { type: 'remove', id: victim })
    cluster.run(5_000)
    const { term } = cluster.present(other).status

    cluster.start(victim)
    expect(cluster.run(2_000, () => cluster.node(victim).halted !== undefined)).toBe(true)
    expect(cluster.node(victim).halted).toMatchObject({
      code: 'removed',
      message: expect.stringMatching(/was removed from the cluster \(reported by member [abc]\)/),
    })
    expect(cluster.present(other).status.term).toBe(term)
  })
})

describe('pitfall A9: a member that was added', () => {
  it('has its disk ID in the membership before it votes', () => {
    const recordedDisk = (id: NodeId): string | undefined =>
      readContact(cluster.present('a').status.committedMembership.contacts[id]).disk

    join(cluster, 'd')
    expect(recordedDisk('d')).toBe(cluster.present('d').diskId)

    // The initial members' disk IDs are recorded too, once they have published them.
    const areAllRecorded = (): boolean => ['a', 'b', 'c'].every((id) => recordedDisk(id) === cluster.present(id).diskId)
    expect(areAllRecorded() || cluster.run(2_000, areAllRecorded)).toBe(true)
  })

  it('is ignored, and so never votes, until the membership has its disk ID', () => {
    cluster.onFrame = (from, _to, frame) => from !== 'd' || messageTypeOf(frame) !== 'change'

    cluster.change('a', addVoter('d'))
    cluster.add('d')
    cluster.start('d')
    cluster.run(5_000)
    expect(votersAt(cluster, 'a')).toEqual(['a', 'b', 'c'])

    cluster.onFrame = undefined
    expect(cluster.run(5_000, () => votersAt(cluster, 'a').includes('d'))).toBe(true)
  })

  it('is refused with a wiped disk, even by a member that never saw the original disk', () => {
    const [away = 'b'] = cluster.followers()
    cluster.kill(away)
    cluster.run(500)
    join(cluster, 'd')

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
    join(cluster, 'd')

    const replaceDiskAt = (id: NodeId): unknown =>
      cluster.change(id, { type: 'update', id: 'd', contact: '{"v":1,"disk":"another"}' })
    for (const id of ['a', 'd'])
      expect(replaceDiskAt(id)).toMatchObject({ name: 'Rejected', detail: { code: 'lost-disk' } })
  })
})

describe('problems that waiting cannot fix are reported', () => {
  it('a joined member of Multi-Paxos that may have voted has lost its whole journal', () => {
    cluster = new Cluster({ engine: 'multi-paxos' })
    cluster.startAll()
    join(cluster, 'd')

    // Kill it before a mark records that its last record was synced.
    cluster.puts(6, 9)
    expect(cluster.run(1_000, () => cluster.present('d').applied === cluster.present('a').applied)).toBe(true)
    cluster.kill('d')

    const { disk } = cluster.node('d')
    corruptAllButLastHeader(disk)

    cluster.start('d')
    cluster.run(100)

    expect(cluster.node('d').halted).toMatchObject({
      code: 'corrupt',
      message: expect.stringMatching(/does not name the other members: remove this member and add it again/),
    })
  })

  it('oversized metadata is logged once, and the member continues', () => {
    const [follower = 'b'] = cluster.followers()
    const clientUrls = Array.from({ length: 200 }, (_, i) => `http://client-${i}.example:2379`)

    for (const id of [follower, cluster.leader() ?? 'a']) cluster.present(id).publish({ name: 'long', clientUrls })
    cluster.run(5_000)

    const errors = cluster.logs.filter((line) => line.includes('cannot publish'))
    expect(errors).toHaveLength(2)
    expect(errors[0]).toMatch(/has \d+ characters, but the limit is 4096/)
    cluster.puts(6, 9, () => follower)
  })

  it('a change times out behind an earlier one', () => {
    // No frame reaches another member, so the first change cannot commit.
    cluster.onFrame = (from, to) => from === to
    const leader = cluster.leader() ?? 'a'
    const answers: unknown[] = []

    for (const id of ['d', 'e']) cluster.present(leader).change([addLearner(id)], (outcome) => answers.push(outcome))
    cluster.run(20_000, () => answers.length === 2)

    expect(answers[1]).toMatchObject({
      name: 'Rejected',
      message: expect.stringContaining('waiting for an earlier membership change'),
    })
  })
})

describe('pitfall E10: the set of peers', () => {
  /** Like `join`, but it does not wait for the other members to catch up. */
  function joinWhileOneIsDown(id: NodeId): void {
    const leader = cluster.leader() ?? 'a'
    expect(cluster.change(leader, addVoter(id))).toHaveProperty('index')
    cluster.add(id)
    cluster.start(id)
    expect(cluster.run(10_000, () => votersAt(cluster, id).includes(id))).toBe(true)
  }

  it('follows the membership, and a lagging member responds to peers that it does not know yet', () => {
    join(cluster, 'd')

    // While it is down, all other members are replaced.
    cluster.kill('d')
    cluster.puts(6, 20, () => 'a')
    for (const [old, fresh] of [
      ['a', 'e'],
      ['b', 'f'],
      ['c', 'g'],
    ] as const) {
      joinWhileOneIsDown(fresh)
      expect(cluster.change(fresh, { type: 'remove', id: old })).toHaveProperty('index')
      cluster.run(5_000, () => cluster.node(old).halted !== undefined)
      expect(cluster.node(old).halted).toMatchObject({ code: 'removed' })
    }
    expect(typeof cluster.put('e', 1000)).toBe('number')

    cluster.start('d')
    expect(cluster.run(10_000, () => cluster.present('d').applied >= cluster.present('e').applied)).toBe(true)
    expect(votersAt(cluster, 'd')).toEqual(['d', 'e', 'f', 'g'])
    expect(cluster.read('d')).toContain(1000)
  })

  it('includes a leader that this member last knew as a learner without a disk ID', () => {
    const [away = 'b'] = cluster.followers()
    cluster.change('a', addVoter('d'))
    cluster.run(100)
    cluster.kill(away)

    cluster.add('d')
    cluster.start('d')
    const leader = cluster.leader() ?? 'a'
    expect(cluster.run(10_000, () => votersAt(cluster, leader).includes('d'))).toBe(true)

    cluster.present(leader).transfer('d')
    expect(cluster.run(5_000, () => cluster.present('d').status.leading)).toBe(true)

    cluster.start(away)
    expect(cluster.run(5_000, () => cluster.present(away).status.leader === 'd' && isSettled(cluster))).toBe(true)
  })
})
