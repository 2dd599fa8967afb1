import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { askHttp } from '../fixtures/ask-http.ts'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import { simulateMembers } from '../fixtures/simulated-cluster.ts'
import type { SimulatedCluster, SimulatedMember } from '../fixtures/simulated-cluster.ts'
import type { Json } from '../conformance/transcript.ts'

// Goal: adding a member cannot cost the quorum (etcd#10499, #10114, #3505, #6103, #15107). Method: the steps by which
// etcd operators have lost clusters, on simulated members, while a client keeps writing.
//
// `simulateMembers(count, options, scenario)` starts a cluster, whose members are numbered from 1. `cluster.ask(n,
// method, request)` calls etcd's API at member n, with keys and values in base64. `cluster.plan()` reserves a name and
// ports for a new member, and `cluster.join` starts that member. `cluster.until` waits for a condition.

/** Nothing listens at this address in the simulation. */
const unusedUrl = 'http://127.0.0.1:1'

/** Writes one key after the other, through one member, and reports those that were not acknowledged. */
class Writer {
  readonly failures: string[] = []
  acknowledged = 0

  constructor(cluster: SimulatedCluster, at: number) {
    void this.write(cluster, at)
  }

  private async write(cluster: SimulatedCluster, at: number): Promise<void> {
    for (let i = 0; ; i++) {
      const key = Buffer.from(`key/${i % 50}`).toString('base64')
      const answer = await cluster.ask(at, 'KV/Put', { key, value: 'eA==' })
      if ('error' in answer) this.failures.push(JSON.stringify(answer['error']))
      else this.acknowledged++
      await sleep(10)
    }
  }

  /** Waits until more writes have been acknowledged. */
  async progress(cluster: SimulatedCluster): Promise<void> {
    const { acknowledged } = this
    await cluster.until(async () => this.acknowledged > acknowledged + 5)
  }
}

/** The new member's ID in a response to MemberAdd. */
function idOf(answer: Readonly<Record<string, Json>>): string {
  return String((Object(answer['member']) as { ID?: string }).ID)
}

async function membersOf(
  cluster: SimulatedCluster,
  at = 1,
): Promise<{ ID: string; name?: string; isLearner?: boolean }[]> {
  const answer: unknown = await cluster.ask(at, 'Cluster/MemberList', { linearizable: true })
  return (answer as { members: { ID: string; name?: string; isLearner?: boolean }[] }).members
}

async function isVoter(cluster: SimulatedCluster, member: SimulatedMember, at = 1): Promise<boolean> {
  const members = await membersOf(cluster, at)
  return members.some(({ ID, isLearner }) => ID === String(member.id) && isLearner !== true)
}

test("a removed member's metrics end with its removal", () =>
  simulateMembers(3, {}, async (cluster) => {
    const dead = cluster.member(3)
    const { id } = dead
    const port = Number(new URL(cluster.member(1).url).port)
    const metrics = async (): Promise<string> => (await askHttp(port, 'GET', '/metrics')).text
    await dead.stop()
    await cluster.until(async () => (await metrics()).includes(`active_peers{Remote="${id.toString(16)}"} 0`))

    await cluster.ask(1, 'Cluster/MemberRemove', { ID: String(id) })

    expect(await metrics()).not.toContain(id.toString(16))
  }))

describe('adding a member cannot cost the quorum', () => {
  test('one member: a voter is added at an unused address, and removed again', () =>
    simulateMembers(1, {}, async (cluster) => {
      const writer = new Writer(cluster, 1)

      const added = await cluster.ask(1, 'Cluster/MemberAdd', { peerURLs: [unusedUrl] })
      expect(added).toMatchObject({ member: { peerURLs: [unusedUrl] } })
      expect(added['member']).not.toHaveProperty('isLearner')
      await writer.progress(cluster)

      // The response does not wait for it to vote. Internally, it is a learner until it has caught up.
      expect(await membersOf(cluster)).toContainEqual({ ID: idOf(added), peerURLs: [unusedUrl], isLearner: true })

      expect(await cluster.ask(1, 'Cluster/MemberAdd', { peerURLs: [unusedUrl] })).toEqual({
        error: { code: grpcCodes.failedPrecondition, message: 'etcdserver: Peer URLs already exists' },
      })

      const removed = await cluster.ask(1, 'Cluster/MemberRemove', { ID: idOf(added) })
      expect(removed['members']).toHaveLength(1)
      await writer.progress(cluster)
      expect(writer.failures).toEqual([])
    }))

  test('three members, one down: a fourth is added and votes, the dead one is removed, and further removals are refused', () =>
    simulateMembers(3, {}, async (cluster) => {
      const writer = new Writer(cluster, 1)
      const dead = cluster.member(3)
      const deadId = String(dead.id)
      await dead.stop()

      const fourth = await cluster.plan()
      const added = await cluster.ask(1, 'Cluster/MemberAdd', { peerURLs: [fourth.peerUrl] })
      await writer.progress(cluster)
      await cluster.join(fourth)
      await cluster.until(async () => isVoter(cluster, fourth))
      expect(String(fourth.id)).toBe(idOf(added))

      expect(await cluster.ask(1, 'Cluster/MemberRemove', { ID: deadId })).toHaveProperty('members')
      await writer.progress(cluster)
      // The fourth member has the writer's first key.
      const firstKey = Buffer.from('key/0').toString('base64')
      expect(await cluster.ask(4, 'KV/Range', { key: firstKey })).toHaveProperty('count', '1')

      // With another member down, removing a running one would lose the quorum.
      await fourth.stop()
      await sleep(1000)
      const refused = await cluster.ask(1, 'Cluster/MemberRemove', { ID: String(cluster.member(2).id) })
      expect(refused).toMatchObject({ error: { code: grpcCodes.failedPrecondition } })
      expect(JSON.stringify(refused)).toMatch(
        /not enough started members: after this change, 2 of 2 voters would be needed .* is unreachable/,
      )

      await writer.progress(cluster)
      // No write has failed, except perhaps for lack of a leader.
      expect(writer.failures.filter((failure) => !failure.includes('no leader'))).toEqual([])
    }))

  test('the dead one is replaced first: removed, and the new one joins', () =>
    simulateMembers(3, {}, async (cluster) => {
      const writer = new Writer(cluster, 1)
      const dead = cluster.member(2)
      const deadId = String(dead.id)
      await dead.stop()

      expect(await cluster.ask(1, 'Cluster/MemberRemove', { ID: deadId })).toHaveProperty('members')

      const fourth = await cluster.plan()
      expect(await cluster.ask(3, 'Cluster/MemberAdd', { peerURLs: [fourth.peerUrl] })).toHaveProperty('member')
      await cluster.join(fourth)
      await cluster.until(async () => isVoter(cluster, fourth))
      await writer.progress(cluster)

      // The new member publishes its name and its client URLs itself. Only then do the others list them.
      const find = async (): Promise<Json | undefined> =>
        (await membersOf(cluster, 3)).find(({ ID }) => ID === String(fourth.id))
      await cluster.until(async () => 'clientURLs' in Object(await find()))
      expect(await find()).toMatchObject({ name: fourth.name, clientURLs: [fourth.url] })

      // A member that was removed while it was down finds out, exits, and reports it again at the next start.
      await dead.start()
      await cluster.until(async () => dead.halted !== undefined)
      expect(dead.halted).toMatchObject({ code: 'removed' })
      await expect(dead.start()).rejects.toMatchObject({ exitCode: 0, message: expect.stringContaining('was removed') })
    }))
})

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

      expect(await cluster.ask(2, 'Cluster/MemberRemove', { ID: String(cluster.member(1).id) })).toHaveProperty(
        'members',
      )
      await cluster.until(async () => cluster.member(1).halted !== undefined)
      expect(await cluster.ask(2, 'KV/Put', { key: 'YQ==', value: 'MQ==' })).toHaveProperty('header')
    }))

  test('is acknowledged only when it votes, if so configured', () =>
    // With `strictAdd`, MemberAdd responds only when the new member votes.
    simulateMembers(1, { strictAdd: true }, async (cluster) => {
      const second = await cluster.plan()
      const adding = cluster.ask(1, 'Cluster/MemberAdd', { peerURLs: [second.peerUrl] })
      await cluster.until(async () => (await membersOf(cluster)).length === 2)

      await cluster.join(second)
      const { members } = await adding

      expect(members).toHaveLength(2)
      expect(JSON.stringify(members)).not.toContain('isLearner')
    }))

  test('is acknowledged on commit to a client that asks for that, while others wait until it votes', () =>
    simulateMembers(1, { strictAdd: true }, async (cluster) => {
      const { client } = cluster.member(1)

      // The new member never starts, so only this metadata makes the call return.
      const added = client.call('Cluster/MemberAdd', { peerURLs: [unusedUrl] }, { 'synod-answer': 'decided' })
      expect(await added).toMatchObject({ member: { peerURLs: [unusedUrl] } })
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

    await Promise.all([cluster.member(1).stop(), second.stop()])
    await second.start()

    expect(await cluster.ask(2, 'Maintenance/Status')).not.toHaveProperty('isLearner')
    expect((await cluster.ask(2, 'Cluster/MemberList'))['members']).toHaveLength(2)
  }))

test('a removed member is not a learner: until it exits, it reports that it has stopped', () =>
  simulateMembers(2, {}, async (cluster) => {
    const removed = cluster.member(2)
    expect(await cluster.ask(1, 'Cluster/MemberRemove', { ID: String(removed.id) })).toHaveProperty('members')

    const errorMessages = new Set<string>()
    while (removed.running) {
      const answers = await Promise.all([
        cluster.ask(2, 'KV/Put', { key: 'YQ==', value: 'MQ==' }),
        cluster.ask(2, 'Cluster/MemberList'),
        cluster.ask(2, 'Maintenance/Status'),
      ])
      for (const { error, isLearner } of answers) {
        if (error !== undefined) errorMessages.add((Object(error) as { message: string }).message)
        expect(isLearner).toBe(undefined)
      }
      await sleep(5)
    }

    expect([...errorMessages]).toContain('etcdserver: server stopped')
    expect([...errorMessages].filter((message) => message.includes('learner'))).toEqual([])
  }))

test('pitfall E10: peer addresses come from the membership, not from the flags of the first start', () =>
  simulateMembers(3, {}, async (cluster) => {
    const moved = cluster.member(3)
    const oldUrl = moved.peerUrl
    await moved.stop()
    // Give the member new ports.
    await moved.plan()
    expect(moved.peerUrl).not.toBe(oldUrl)

    const updated = await cluster.ask(1, 'Cluster/MemberUpdate', {
      ID: idNamed(await membersOf(cluster), 'm3'),
      peerURLs: [moved.peerUrl],
    })
    expect(JSON.stringify(updated['members'])).toContain(moved.peerUrl)

    // The name, which MemberUpdate does not carry, is not forgotten (etcd#21694).
    expect(idNamed(await membersOf(cluster), 'm3')).not.toBe('')

    // With member 2 down, a write needs the moved member.
    await moved.start({ ...moved.flags, listenPeerUrls: moved.peerUrl })
    await cluster.member(2).stop()
    await cluster.until(async () => 'header' in (await cluster.ask(3, 'KV/Put', { key: 'YQ==', value: 'MQ==' })))
  }))

function idNamed(members: readonly { ID: string; name?: string }[], name: string): string {
  return members.find((member) => member.name === name)?.ID ?? ''
}
