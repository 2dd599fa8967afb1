import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { isVoter, listMembers, unusedUrl } from '../../fixtures/membership/listed-members.ts'
import { simulateMembers } from '../../fixtures/simulated-cluster.ts'

// Goal: an added member becomes a voter, and is reported as one, at the right time. Method: simulated members, numbered
// from 1. `cluster.ask(n, method, request)` calls member n. `cluster.plan()` reserves a name and ports for a new
// member, and `cluster.join` starts it. `cluster.until` retries until a condition holds.
//
// Even a member that is added as a voter begins as a learner, and is promoted automatically once it has caught up.

describe('an added member', () => {
  test('as a learner stays one until it is promoted', () =>
    simulateMembers(1, {}, async (cluster) => {
      const learner = await cluster.plan()
      await cluster.ask(1, 'Cluster/MemberAdd', { peerURLs: [learner.peerUrl], isLearner: true })
      await cluster.join(learner)

      // This is ample time to catch up, after which a member that was added as a voter would vote.
      await sleep(3000)
      expect(await isVoter(cluster, learner)).toBe(false)

      const id = String(learner.id)
      await cluster.until(async () => 'members' in (await cluster.ask(1, 'Cluster/MemberPromote', { ID: id })))
      expect(await isVoter(cluster, learner)).toBe(true)

      // From now on it is needed for a quorum, and leads when the other one leaves.
      expect(await cluster.ask(1, 'Maintenance/MoveLeader', { targetID: id })).toEqual({})
      expect(await cluster.leader()).toBe(2)

      const removal = await cluster.ask(2, 'Cluster/MemberRemove', { ID: String(cluster.member(1).id) })
      expect(removal).toHaveProperty('members')
      await cluster.until(async () => cluster.member(1).halted !== undefined)
      expect(await cluster.ask(2, 'KV/Put', { key: btoa('a'), value: btoa('1') })).toHaveProperty('header')
    }))

  test('is acknowledged only when it votes, if so configured', () =>
    // With `strictAdd`, MemberAdd responds only when the new member votes.
    simulateMembers(1, { strictAdd: true }, async (cluster) => {
      const second = await cluster.plan()
      const adding = cluster.ask(1, 'Cluster/MemberAdd', { peerURLs: [second.peerUrl] })
      await cluster.until(async () => (await listMembers(cluster)).length === 2)

      await cluster.join(second)
      const { members } = await adding

      expect(members).toHaveLength(2)
      expect(JSON.stringify(members)).not.toContain('isLearner')
    }))

  test('is acknowledged on commit to a client that asks for that, even with `strictAdd`', () =>
    simulateMembers(1, { strictAdd: true }, async (cluster) => {
      const { client } = cluster.member(1)

      // The new member never starts, so it never votes. The call returns only because its gRPC metadata asks for a
      // response as soon as the addition is committed (`decided`).
      const added = await client.call('Cluster/MemberAdd', { peerURLs: [unusedUrl] }, { 'synod-answer': 'decided' })

      expect(added).toMatchObject({ member: { peerURLs: [unusedUrl] } })
    }))

  test('that starts before it was added is told how to add it', () =>
    simulateMembers(1, {}, async (cluster) => {
      const notAdded = await cluster.plan()
      await expect(cluster.join(notAdded)).rejects.toThrow(/has no member at .*synod member add m2 --peer-urls/)
    }))
})

test('a member that starts alone is not a learner, although it does not know yet that it was promoted', () =>
  simulateMembers(1, {}, async (cluster) => {
    const second = await cluster.plan()
    await cluster.ask(1, 'Cluster/MemberAdd', { peerURLs: [second.peerUrl] })
    await cluster.join(second)
    await cluster.until(async () => isVoter(cluster, second))

    // Restart only the second member. Its promotion is in its log, but without its peer it may not learn that this
    // entry is committed. It must report itself as a voter anyway.
    await Promise.all([cluster.member(1).stop(), second.stop()])
    await second.start()

    expect(await cluster.ask(2, 'Maintenance/Status')).not.toHaveProperty('isLearner')
    expect((await cluster.ask(2, 'Cluster/MemberList'))['members']).toHaveLength(2)
  }))
