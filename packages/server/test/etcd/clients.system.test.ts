import { Etcd3, EtcdLockFailedError } from 'etcd3'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { OneNode } from '../fixtures/one-node.ts'
import { startedNode } from '../fixtures/started-node.ts'
import { until } from '../fixtures/until.ts'

// Goal: third-party clients work unmodified. Method: the real clients, against a server.

/** Starts a server, and connects npm's etcd3 to it. Both are stopped after the test. */
async function startWithClient(): Promise<{ node: OneNode; client: Etcd3 }> {
  const node = await startedNode()
  const client = new Etcd3({ hosts: node.url })
  onTestFinished(() => client.close())
  return { node, client }
}

describe("npm's etcd3", () => {
  test('puts, gets, transactions and deletes', async () => {
    const { client } = await startWithClient()

    await client.put('a').value('1')
    await client.put('b').value('2')
    expect(await client.get('a').string()).toBe('1')
    expect(await client.getAll().strings()).toEqual({ a: '1', b: '2' })

    const outcome = await client
      .if('a', 'Value', '==', '1')
      .then(client.put('a').value('3'))
      .else(client.get('a'))
      .commit()
    expect(outcome.succeeded).toBe(true)

    expect((await client.delete().key('a')).deleted).toBe('1')
  })

  test('revoking a lease deletes its key, and an unknown lease is refused', async () => {
    const { client } = await startWithClient()

    // With the ID 0, the server chooses one.
    const { ID } = await client.leaseClient.leaseGrant({ TTL: 60, ID: 0 })
    await client.kv.put({ key: Buffer.from('leased'), value: Buffer.from('x'), lease: ID })
    await client.leaseClient.leaseRevoke({ ID })
    expect(await client.get('leased').string()).toBeNull()
    await expect(client.kv.put({ key: Buffer.from('leased'), lease: '77' })).rejects.toThrow(
      'requested lease not found',
    )
  })

  test('a lock excludes others until it is released', async () => {
    const { client } = await startWithClient()

    const lock = await client.lock('lock').acquire()
    await expect(client.lock('lock').acquire()).rejects.toThrow(EtcdLockFailedError)
    await lock.release()
    expect(await client.lock('lock').do(() => 'done')).toBe('done')
  })

  test('the only candidate wins an election', async () => {
    const { client } = await startWithClient()

    const campaign = client.election('election').campaign('a')
    await campaign.wait()
    expect(await client.election('election').leader()).toBe('a')
    await campaign.resign()
  })

  test('a watch continues after a restart', async () => {
    const { node, client } = await startWithClient()

    const watcher = await client.watch().prefix('watched/').create()
    const values: string[] = []
    watcher.on('put', ({ value }) => void values.push(value.toString()))
    await client.put('watched/1').value('1')
    await until(() => values.length === 1)

    await node.restart()
    // The client may find out only now that its connection is gone.
    const written = await client
      .put('watched/2')
      .value('2')
      .catch(() => client.put('watched/2').value('2'))
    expect(written.header.revision).toBeDefined()
    await until(() => values.includes('2'))
    // The retry may have written the second value twice.
    expect([...new Set(values)]).toEqual(['1', '2'])
  })
})
