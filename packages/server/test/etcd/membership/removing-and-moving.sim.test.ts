import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { askHttp } from '../../fixtures/ask-http.ts'
import { listMembers } from '../../fixtures/membership/listed-members.ts'
import { simulateMembers, type SimulatedCluster } from '../../fixtures/simulated-cluster.ts'

// Goal: the cluster follows when a member is removed, or moves to another address. Method: simulated members, numbered
// from 1. `cluster.ask(n, method, request)` calls member n.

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

test('a removed member is not a learner: until it exits, it reports that it has stopped', () =>
  simulateMembers(2, {}, async (cluster) => {
    const removed = cluster.member(2)
    expect(await cluster.ask(1, 'Cluster/MemberRemove', { ID: String(removed.id) })).toHaveProperty('members')

    const errorMessages = new Set<string>()
    while (removed.running) {
      const responses = await Promise.all([
        cluster.ask(2, 'KV/Put', { key: btoa('a'), value: btoa('1') }),
        cluster.ask(2, 'Cluster/MemberList'),
        cluster.ask(2, 'Maintenance/Status'),
      ])
      for (const { error, isLearner } of responses) {
        if (error !== undefined) errorMessages.add((error as { message: string }).message)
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
    const ID = String(moved.id)
    const oldUrl = moved.peerUrl
    await moved.stop()
    // Give the member new ports.
    await moved.plan()
    expect(moved.peerUrl).not.toBe(oldUrl)

    const updated = await cluster.ask(1, 'Cluster/MemberUpdate', { ID, peerURLs: [moved.peerUrl] })
    expect(JSON.stringify(updated['members'])).toContain(moved.peerUrl)

    // The name, which MemberUpdate does not carry, is not forgotten (etcd#21694).
    expect(await listMembers(cluster)).toContainEqual(expect.objectContaining({ ID, name: 'm3' }))

    // With member 2 down, a write needs the moved member.
    await moved.start({ ...moved.flags, listenPeerUrls: moved.peerUrl })
    await cluster.member(2).stop()
    await cluster.until(async () => 'header' in (await cluster.ask(3, 'KV/Put', { key: btoa('a'), value: btoa('1') })))
  }))

/** The value of `--initial-cluster` that has each member's current peer URL. */
function currentList(cluster: SimulatedCluster): string {
  return cluster.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',')
}

/** Restarts a member at new ports. Unless the move `isAnnounced` with MemberUpdate, only its own flags have them. */
async function move(cluster: SimulatedCluster, number: number, { isAnnounced = true } = {}): Promise<void> {
  const member = cluster.member(number)
  const ID = String(member.id)
  await member.stop()
  await member.plan()

  if (isAnnounced) {
    const update = { ID, peerURLs: [member.peerUrl] }
    const other = number === 1 ? 2 : 1
    await untilWritable(cluster, other)
    expect(await cluster.ask(other, 'Cluster/MemberUpdate', update)).toHaveProperty('members')
  }
  await member.start({ initialCluster: currentList(cluster) })
}

async function untilWritable(cluster: SimulatedCluster, number: number): Promise<void> {
  const put = async (): Promise<object> => cluster.ask(number, 'KV/Put', { key: btoa('a'), value: btoa('1') })
  // An attempt without a leader takes several seconds.
  for (let attempt = 1; attempt < 3; attempt++) if ('header' in (await put())) return
  expect(await put()).toHaveProperty('header')
}

test.each(['raft', 'multi-paxos'] as const)('%s: members can be moved one at a time, with MemberUpdate', (engine) =>
  simulateMembers(3, { engine }, async (cluster) => {
    for (const number of [1, 2, 3]) {
      await move(cluster, number)
      await untilWritable(cluster, number)
    }

    await sleep(2000)
    const listedUrls = (await listMembers(cluster)).flatMap(({ peerURLs }) => peerURLs)
    expect(new Set(listedUrls)).toEqual(new Set(cluster.members.map(({ peerUrl }) => peerUrl)))
  }),
)

test('a member at a new address stays out until MemberUpdate names that address', () =>
  simulateMembers(3, {}, async (cluster) => {
    const member = cluster.member(3)
    await move(cluster, 3, { isAnnounced: false })

    expect(await cluster.ask(3, 'KV/Put', { key: btoa('a'), value: btoa('2') })).toHaveProperty('error')

    await cluster.ask(1, 'Cluster/MemberUpdate', { ID: String(member.id), peerURLs: [member.peerUrl] })
    await untilWritable(cluster, 3)
  }))

test.each(['raft', 'multi-paxos'] as const)('%s: a member that was down during a move learns of it', (engine) =>
  simulateMembers(5, { engine }, async (cluster) => {
    const moved = cluster.member(3)
    await cluster.member(5).stop()
    await move(cluster, 3)
    await untilWritable(cluster, 3)
    const { leader } = await cluster.ask(3, 'Maintenance/Status', {})
    const leaderNumber = cluster.members.findIndex(({ id }) => String(id) === leader) + 1
    const transferred = await cluster.ask(leaderNumber, 'Maintenance/MoveLeader', { targetID: String(moved.id) })
    expect(transferred).not.toHaveProperty('error')

    await cluster.member(5).start()

    await untilWritable(cluster, 5)
  }),
)

test('a running member that has moved before does not undo MemberUpdate', () =>
  simulateMembers(3, {}, async (cluster) => {
    await move(cluster, 3)
    await untilWritable(cluster, 3)
    await sleep(2000)
    // The member stays reachable at its present URL, so that it learns of the change.
    const peerURLs = [cluster.member(3).peerUrl, 'http://127.0.0.1:1']

    await cluster.ask(1, 'Cluster/MemberUpdate', { ID: String(cluster.member(3).id), peerURLs })
    await sleep(10_000)

    expect(await listMembers(cluster)).toContainEqual(expect.objectContaining({ name: 'm3', peerURLs }))
  }))

test('members that have exchanged addresses publish their client URLs, and their peer URLs once those are free', () =>
  simulateMembers(3, {}, async (cluster) => {
    const second = cluster.member(2)
    const third = cluster.member(3)
    const listed = async (name: string): Promise<unknown> =>
      (await listMembers(cluster)).find((member) => member.name === name)
    // After this move, the flags differ from those of the first start, so the members publish their peer URLs.
    await move(cluster, 2)
    await untilWritable(cluster, 2)
    await sleep(2000)

    await second.stop()
    await third.stop()
    const { url, peerUrl } = second
    Object.assign(second, { url: third.url, peerUrl: third.peerUrl })
    Object.assign(third, { url, peerUrl })
    await cluster.member(1).stop()
    const initialCluster = currentList(cluster)
    await Promise.all(cluster.members.map(async (member) => member.start({ initialCluster })))
    await untilWritable(cluster, 2)
    await sleep(5000)

    expect(await listed('m2')).toMatchObject({ clientURLs: [second.url], peerURLs: [third.peerUrl] })
    expect(await listed('m3')).toMatchObject({ clientURLs: [third.url], peerURLs: [second.peerUrl] })

    await cluster.ask(1, 'Cluster/MemberUpdate', { ID: String(second.id), peerURLs: ['http://127.0.0.1:1'] })
    await sleep(5000)

    expect(await listed('m2')).toMatchObject({ peerURLs: [second.peerUrl] })
    expect(await listed('m3')).toMatchObject({ peerURLs: [third.peerUrl] })
  }))
