import { expect, onTestFinished, test } from 'vitest'
import type { Json } from '../../conformance/transcript.ts'
import { EtcdClient } from '../../fixtures/etcd-client.ts'
import { grpcCodes } from '../../fixtures/grpc-codes.ts'
import { freePorts } from '../../fixtures/ports.ts'
import { synod, temporaryFolder, type Running } from '../../fixtures/processes.ts'

// Goal: a lease deletes exactly the keys that are attached to it when it ends, also after restarts (etcd#6102). Method:
// a third-party client, and members in processes of their own. The leases are revoked, so that the test need not wait.

/** The range of the test's keys, which begin with "k/". "0" is the character after "/". */
const allKeys = { key: btoa('k/'), rangeEnd: btoa('k0') }
const noLease = 0

/** Connects to the first member, and waits until it serves reads. */
async function connect(port: number): Promise<EtcdClient> {
  const client = new EtcdClient(port)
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

/** Starts `size` members. Each takes two consecutive ports from `port` on: one for clients, and one for peers. */
async function startAll(folder: string, port: number, size: number): Promise<Running[]> {
  const numbers = Array.from({ length: size }, (_, i) => i)
  const cluster = numbers.map((i) => `m${i}=http://127.0.0.1:${port + 2 * i + 1}`).join(',')
  const members = numbers.map((i) =>
    synod([
      'start',
      `--name=m${i}`,
      `--data-dir=${folder}/m${i}`,
      `--listen-client-urls=http://127.0.0.1:${port + 2 * i}`,
      `--initial-cluster=${cluster}`,
    ]),
  )
  onTestFinished(async () => void (await Promise.all(members.map(async (member) => member.kill()))))
  await Promise.all(members.map(async (member) => member.said(/serves clients/)))
  return members
}

test.each([
  { size: 1, signal: 'SIGTERM' },
  { size: 1, signal: 'SIGKILL' },
  { size: 3, signal: 'SIGKILL' },
] as const)(
  'a lease that ends deletes the keys attached to it at that time, after $signal to a cluster of $size',
  async ({ size, signal }) => {
    using folder = temporaryFolder()
    const port = await freePorts(2 * size)
    const before = await startAll(folder.path, port, size)
    const firstClient = await connect(port)
    const revision = await useLeases(firstClient)

    for (const member of before) member.signal(signal)
    await Promise.all(before.map(async (member) => member.ended()))
    const after = await startAll(folder.path, port, size)
    firstClient.close()
    const client = await connect(port)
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

    // Stop the members before their folder is removed.
    await Promise.all(after.map(async (member) => member.kill()))
  },
)
