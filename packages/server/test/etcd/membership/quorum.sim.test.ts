import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { grpcCodes } from '../../fixtures/grpc-codes.ts'
import { simulateMembers } from '../../fixtures/simulated-cluster.ts'
import type { SimulatedCluster } from '../../fixtures/simulated-cluster.ts'
import type { Json } from '../../conformance/transcript.ts'
import { isVoter, listMembers, unusedUrl, type ListedMember } from '../../fixtures/membership/listed-members.ts'

// Goal: adding a member cannot cost the quorum (etcd#10499, #10114, #3505, #6103, #15107). Method: the steps by which
// etcd operators have lost clusters, on simulated members, while a `Writer` keeps writing through member 1.
//
// Members are numbered from 1, and `cluster.ask(n, method, request)` calls member n. `cluster.plan()` reserves a name
// and ports for a new member, and `cluster.join` starts it. `writer.progress()` waits for further successful writes.

/** Writes one key after the other through member 1, until the simulation ends. */
class Writer {
  /** The errors of the writes that were not acknowledged. */
  readonly failures: string[] = []
  private acknowledged = 0
  private readonly cluster: SimulatedCluster

  constructor(cluster: SimulatedCluster) {
    this.cluster = cluster
    void this.write()
  }

  private async write(): Promise<void> {
    for (let i = 0; ; i++) {
      const response = await this.cluster.ask(1, 'KV/Put', { key: btoa(`key/${i % 50}`), value: btoa('x') })
      if ('error' in response) this.failures.push(JSON.stringify(response['error']))
      else this.acknowledged++
      await sleep(10)
    }
  }

  /** Waits until more writes have been acknowledged. */
  async progress(): Promise<void> {
    const { acknowledged } = this
    await this.cluster.until(async () => this.acknowledged > acknowledged + 5)
  }
}

/** The new member's ID in a response to MemberAdd. */
function idOf(response: Readonly<Record<string, Json>>): string {
  return (response['member'] as { ID: string }).ID
}

describe('adding a member cannot cost the quorum', () => {
  test('one member: a voter is added at an unused address, and removed again', () =>
    simulateMembers(1, {}, async (cluster) => {
      const writer = new Writer(cluster)

      const added = await cluster.ask(1, 'Cluster/MemberAdd', { peerURLs: [unusedUrl] })
      expect(added).toMatchObject({ member: { peerURLs: [unusedUrl] } })
      expect(added['member']).not.toHaveProperty('isLearner')
      await writer.progress()

      // The response does not wait for it to vote. Internally, it is a learner until it has caught up.
      expect(await listMembers(cluster)).toContainEqual({ ID: idOf(added), peerURLs: [unusedUrl], isLearner: true })

      expect(await cluster.ask(1, 'Cluster/MemberAdd', { peerURLs: [unusedUrl] })).toEqual({
        error: { code: grpcCodes.failedPrecondition, message: 'etcdserver: Peer URLs already exists' },
      })

      const removed = await cluster.ask(1, 'Cluster/MemberRemove', { ID: idOf(added) })
      expect(removed['members']).toHaveLength(1)
      await writer.progress()
      expect(writer.failures).toEqual([])
    }))

  test('three members, one down: a fourth is added and votes, the dead one is removed, and further removals are refused', () =>
    simulateMembers(3, {}, async (cluster) => {
      const writer = new Writer(cluster)
      const dead = cluster.member(3)
      const deadId = String(dead.id)
      await dead.stop()

      // Add a fourth member. Writes continue although it has not started yet.
      const fourth = await cluster.plan()
      const added = await cluster.ask(1, 'Cluster/MemberAdd', { peerURLs: [fourth.peerUrl] })
      await writer.progress()
      await cluster.join(fourth)
      await cluster.until(async () => isVoter(cluster, fourth))
      expect(String(fourth.id)).toBe(idOf(added))

      expect(await cluster.ask(1, 'Cluster/MemberRemove', { ID: deadId })).toHaveProperty('members')
      await writer.progress()
      // The fourth member has the writer's first key.
      const firstKey = btoa('key/0')
      expect(await cluster.ask(4, 'KV/Range', { key: firstKey })).toHaveProperty('count', '1')

      // With another member down, removing a running one would lose the quorum.
      await fourth.stop()
      await sleep(1000)
      const refused = await cluster.ask(1, 'Cluster/MemberRemove', { ID: String(cluster.member(2).id) })
      expect(refused).toMatchObject({ error: { code: grpcCodes.failedPrecondition } })
      expect(JSON.stringify(refused)).toMatch(
        /not enough started members: after this change, 2 of 2 voters would be needed .* is unreachable/,
      )

      await writer.progress()
      // No write has failed, except perhaps for lack of a leader.
      expect(writer.failures.filter((failure) => !failure.includes('no leader'))).toEqual([])
    }))

  test('three members, one down: the dead one is removed first, and then a new one joins', () =>
    simulateMembers(3, {}, async (cluster) => {
      const writer = new Writer(cluster)
      const dead = cluster.member(2)
      const deadId = String(dead.id)
      await dead.stop()

      expect(await cluster.ask(1, 'Cluster/MemberRemove', { ID: deadId })).toHaveProperty('members')

      const fourth = await cluster.plan()
      expect(await cluster.ask(3, 'Cluster/MemberAdd', { peerURLs: [fourth.peerUrl] })).toHaveProperty('member')
      await cluster.join(fourth)
      await cluster.until(async () => isVoter(cluster, fourth))
      await writer.progress()

      // The new member publishes its name and its client URLs itself. Only then do the others list them.
      const listedFourth = async (): Promise<ListedMember | undefined> =>
        (await listMembers(cluster, { askedMember: 3 })).find(({ ID }) => ID === String(fourth.id))
      await cluster.until(async () => (await listedFourth())?.clientURLs !== undefined)
      expect(await listedFourth()).toMatchObject({ name: fourth.name, clientURLs: [fourth.url] })

      // A member that was removed while it was down finds out, exits, and reports it again at the next start.
      await dead.start()
      await cluster.until(async () => dead.halted !== undefined)
      expect(dead.halted).toMatchObject({ code: 'removed' })
      await expect(dead.start()).rejects.toMatchObject({ exitCode: 0, message: expect.stringContaining('was removed') })
    }))
})
