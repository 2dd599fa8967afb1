import { expect, onTestFinished, test } from 'vitest'
import { EtcdClient } from '../fixtures/etcd-client.ts'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import { freePorts } from '../fixtures/ports.ts'
import { synod, temporaryFolder, type Running } from '../fixtures/processes.ts'

// Goal: a lease deletes exactly the keys that are attached to it when it ends, also after restarts (etcd#6102). Method:
// a third-party client, and members in processes of their own. The leases are revoked, so that the test need not wait.

const base64 = (text: string): string => Buffer.from(text).toString('base64')
const prefix = (text: string): { key: string; rangeEnd: string } => ({
  key: base64(`${text}/`),
  rangeEnd: base64(`${text}0`),
})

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
    let client = new EtcdClient(port)
    onTestFinished(() => client.close())

    const connect = async (): Promise<void> => {
      client.close()
      client = new EtcdClient(port)
      await expect.poll(async () => client.call('KV/Range', prefix('k'))).toHaveProperty('header')
    }

    /** Makes a call that must succeed, and returns the revision in its response. */
    const revisionAfter = async (op: string, request: object): Promise<number> => {
      const answer = await client.call(op, { ...request })
      expect(answer).toHaveProperty('header')
      return Number(Object(answer).header.revision)
    }

    // Lease 0 detaches the key.
    const attach = async (key: string, lease: number): Promise<number> =>
      revisionAfter('KV/Put', { key: base64(`k/${key}`), lease })
    const keys = async (): Promise<string[]> => {
      const { kvs = [] } = Object(await client.call('KV/Range', { ...prefix('k') }))
      return kvs.map(({ key }: { key: string }) => Buffer.from(key, 'base64').toString().slice(2))
    }

    const before = await startAll(folder.path, port, size)
    await connect()

    // Lease 1 keeps its keys, 2 is revoked, 3 loses its key, and the key of 4 moves to 5.
    for (const ID of [1, 2, 3, 4, 5]) await revisionAfter('Lease/LeaseGrant', { ID, TTL: 600 })
    await attach('attached', 1)
    await attach('attached too', 1)
    await attach('revoked', 2)
    await revisionAfter('Lease/LeaseRevoke', { ID: 2 })
    await attach('detached', 3)
    await attach('detached', 0)
    await attach('moved', 4)
    const revision = await attach('moved', 5)

    for (const member of before) member.signal(signal)
    await Promise.all(before.map(async (member) => member.ended()))

    const after = await startAll(folder.path, port, size)
    await connect()
    expect(await keys()).toEqual(['attached', 'attached too', 'detached', 'moved'])
    expect(await client.call('Lease/LeaseRevoke', { ID: 2 })).toMatchObject({ error: { code: grpcCodes.notFound } })

    expect(await revisionAfter('Lease/LeaseRevoke', { ID: 1 })).toBe(revision + 1)
    expect(await keys()).toEqual(['detached', 'moved'])

    // These leases have no keys any more, so revoking them makes no new revision.
    for (const ID of [3, 4]) {
      expect(await revisionAfter('Lease/LeaseRevoke', { ID })).toBe(revision + 1)
      expect(await keys()).toEqual(['detached', 'moved'])
    }

    expect(await revisionAfter('Lease/LeaseRevoke', { ID: 5 })).toBe(revision + 2)
    expect(await keys()).toEqual(['detached'])

    await Promise.all(after.map(async (member) => member.kill()))
  },
)
