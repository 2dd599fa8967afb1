import { beforeEach, expect, test } from 'vitest'
import { askHttp } from '../../../test/fixtures/ask-http.ts'
import { foundAtLevel2, levelAt } from '../../../test/fixtures/etcd/cluster-levels.ts'
import { simulateMembers, type SimulatedCluster } from '../../../test/fixtures/simulated-cluster.ts'

// Goal: a role keeps two permissions that releases up to 0.2.0 take for one, and only such a pair raises the cluster
// level, which prevents a downgrade. Method: simulated members, numbered from 1, of a cluster that began below level 3.

beforeEach(() => void foundAtLevel2())

const first = { key: btoa('/a'), rangeEnd: btoa('/applications/z1') }
const similar = { key: btoa('/a/applicati'), rangeEnd: btoa('ons/z') }
const unrelated = { key: btoa('/a/applicati'), rangeEnd: btoa('ons/y') }

const portOf = (cluster: SimulatedCluster, member: number): number => Number(new URL(cluster.member(member).url).port)

async function levelOf(cluster: SimulatedCluster): Promise<number> {
  return levelAt(cluster.member(1))
}

async function grant(cluster: SimulatedCluster, member: number, perm: typeof first): Promise<unknown> {
  return cluster.ask(member, 'Auth/RoleGrantPermission', { name: 'staff', perm })
}

async function addRoleWithFirstRange(cluster: SimulatedCluster): Promise<void> {
  await cluster.until(async () => (await levelOf(cluster)) === 2)
  await cluster.ask(1, 'Auth/RoleAdd', { name: 'staff' })
  await grant(cluster, 1, first)
}

async function permissionsOf(cluster: SimulatedCluster): Promise<unknown> {
  return (await cluster.ask(1, 'Auth/RoleGet', { role: 'staff' }))['perm']
}

test('a similar range is kept, even if it is granted at a member that has missed the first one', () =>
  simulateMembers(3, {}, async (cluster) => {
    await cluster.member(3).stop()
    await addRoleWithFirstRange(cluster)
    await cluster.member(3).start()

    expect(await grant(cluster, 3, similar)).toHaveProperty('header')

    expect(await permissionsOf(cluster)).toEqual([first, similar])
    expect(await levelOf(cluster)).toBe(3)
  }))

test('the level stays the same while no role has two similar ranges', () =>
  simulateMembers(1, {}, async (cluster) => {
    await addRoleWithFirstRange(cluster)

    await grant(cluster, 1, first)
    await grant(cluster, 1, unrelated)
    const revoked = await cluster.ask(1, 'Auth/RoleRevokePermission', { role: 'staff', ...similar })

    expect(revoked).toMatchObject({ error: { message: 'etcdserver: permission is not granted to the role' } })
    expect(await permissionsOf(cluster)).toEqual([first, unrelated])
    expect(await levelOf(cluster)).toBe(2)
  }))

test('if concurrent grants replace each other, the later one reports that, and is not rejected', () =>
  simulateMembers(1, {}, async (cluster) => {
    await cluster.ask(1, 'Auth/RoleAdd', { name: 'staff' })

    const responses = await Promise.all(
      [first, similar].map(async (perm) =>
        askHttp(portOf(cluster, 1), 'POST', '/v3/auth/role/grant', JSON.stringify({ name: 'staff', perm })),
      ),
    )

    const failed = responses.filter(({ status }) => status !== 200)
    expect(failed).toMatchObject([
      { text: expect.stringContaining('grant the missing one again'), headers: { 'synod-outcome': 'unknown' } },
    ])
  }))
