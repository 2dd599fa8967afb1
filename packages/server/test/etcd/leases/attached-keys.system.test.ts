import { expect, onTestFinished, test } from 'vitest'
import type { Json } from '../../conformance/transcript.ts'
import { startCluster } from '../../fixtures/engines/engine-cluster.ts'
import { EtcdClient } from '../../fixtures/etcd-client.ts'
import { grpcCodes } from '../../fixtures/grpc-codes.ts'
import { temporaryFolder } from '../../fixtures/processes.ts'
import { startMemberProcess } from '../../fixtures/start/member-process.ts'

// Goal: a lease deletes exactly the keys that are attached to it when it ends, also after restarts (etcd#6102). Method:
// a third-party client, and real members. The leases are revoked, so that the test need not wait.

/** The range of the test's keys, which begin with "k/". "0" is the character after "/". */
const allKeys = { key: btoa('k/'), rangeEnd: btoa('k0') }
const noLease = 0

/** Connects to a member, and waits until it serves reads. */
async function connect(url: string): Promise<EtcdClient> {
  const client = new EtcdClient(Number(new URL(url).port))
  onTestFinished(() => client.close())
  await expect.poll(async () => client.call('KV/Range', allKeys)).toHaveProperty('header')
  return client
}

/** Makes a call that must succeed, and returns the revision in its response. */
async function revisionAfter(client: EtcdClient, method: string, request: Json): Promise<number> {
  const response = await client.call(method, request)
  expect(response).toHaveProperty('header')
  return Number((response as { header: { revision: string } }).header.revision)
}

/** The names of the existing keys, without their prefix. */
async function keysOf(client: EtcdClient): Promise<string[]> {
  const { kvs = [] } = (await client.call('KV/Range', allKeys)) as { kvs?: { key: string }[] }
  return kvs.map(({ key }) => atob(key).slice('k/'.length))
}

/** The leases' IDs, named after what happens to each before the restart. */
const leases = { keepsKeys: 1, isRevoked: 2, losesKey: 3, givesKey: 4, receivesKey: 5 }

/** Grants the leases, and attaches, detaches and moves their keys. Returns the last revision. */
async function useLeases(client: EtcdClient): Promise<number> {
  const put = async (key: string, lease: number): Promise<number> =>
    revisionAfter(client, 'KV/Put', { key: btoa(`k/${key}`), lease })

  for (const ID of Object.values(leases)) await revisionAfter(client, 'Lease/LeaseGrant', { ID, TTL: 600 })

  await put('attached', leases.keepsKeys)
  await put('attached too', leases.keepsKeys)

  await put('revoked', leases.isRevoked)
  await revisionAfter(client, 'Lease/LeaseRevoke', { ID: leases.isRevoked })

  await put('detached', leases.losesKey)
  await put('detached', noLease)

  await put('moved', leases.givesKey)
  return put('moved', leases.receivesKey)
}

/** Revokes the remaining leases one by one, and checks which keys each deletes. The store is at `revision`. */
async function expectLeasesToDeleteTheirKeys(client: EtcdClient, revision: number): Promise<void> {
  const revoke = async (ID: number): Promise<number> => revisionAfter(client, 'Lease/LeaseRevoke', { ID })

  expect(await keysOf(client)).toEqual(['attached', 'attached too', 'detached', 'moved'])
  expect(await client.call('Lease/LeaseRevoke', { ID: leases.isRevoked })).toMatchObject({
    error: { code: grpcCodes.notFound },
  })

  expect(await revoke(leases.keepsKeys)).toBe(revision + 1)
  expect(await keysOf(client)).toEqual(['detached', 'moved'])

  // These leases have no keys any more, so revoking them makes no new revision.
  for (const ID of [leases.losesKey, leases.givesKey]) {
    expect(await revoke(ID)).toBe(revision + 1)
    expect(await keysOf(client)).toEqual(['detached', 'moved'])
  }

  expect(await revoke(leases.receivesKey)).toBe(revision + 2)
  expect(await keysOf(client)).toEqual(['detached'])
}

test('a lease that ends deletes the keys attached to it at that time, after SIGKILL to its member', async () => {
  using folder = temporaryFolder()
  const before = await startMemberProcess(folder.path)
  const revision = await useLeases(await connect(before.url))

  await before.server.kill()
  const after = await startMemberProcess(folder.path)

  await expectLeasesToDeleteTheirKeys(await connect(after.url), revision)

  // Stop the member before its folder is removed.
  await after.server.kill()
})

test('a lease that ends deletes the keys attached to it at that time, after a restart of three members', async () => {
  const cluster = await startCluster(3, {})
  const revision = await useLeases(cluster.member(1).client)

  const graceMs = 2000
  await Promise.all(cluster.members.map(async (member) => member.stop(graceMs)))
  await Promise.all(cluster.members.map(async (member) => member.start()))

  await expectLeasesToDeleteTheirKeys(await connect(cluster.member(2).url), revision)
})
