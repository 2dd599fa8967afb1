import { Etcd3, EtcdLockFailedError } from 'etcd3'
import { describe, expect, onTestFinished, test } from 'vitest'
import { OneNode } from '../fixtures/one-node.ts'
import { until } from '../fixtures/until.ts'

// Goal: third-party clients work unmodified. Method: the real clients, against a server.

async function startNode(): Promise<OneNode> {
  const node = await new OneNode().start()
  onTestFinished(() => node.stop())
  return node
}

describe("npm's etcd3", () => {
  test('puts, gets, deletes, transactions and leases', async () => {
    const node = await startNode()
    const client = new Etcd3({ hosts: node.url })
    onTestFinished(() => client.close())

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

    // Revoking a lease deletes its key, and an unknown lease is refused. With the ID 0, the server chooses one.
    const { ID } = await client.leaseClient.leaseGrant({ TTL: 60, ID: 0 })
    await client.kv.put({ key: Buffer.from('leased'), value: Buffer.from('x'), lease: ID })
    await client.leaseClient.leaseRevoke({ ID })
    expect(await client.get('leased').string()).toBeNull()
    await expect(client.kv.put({ key: Buffer.from('leased'), lease: '77' })).rejects.toThrow(
      'requested lease not found',
    )
  })

  test('locks, elections, and a watch over a restart', async () => {
    const node = await startNode()
    const client = new Etcd3({ hosts: node.url })
    onTestFinished(() => client.close())

    const lock = await client.lock('lock').acquire()
    await expect(client.lock('lock').acquire()).rejects.toThrow(EtcdLockFailedError)
    await lock.release()
    expect(await client.lock('lock').do(() => 'done')).toBe('done')

    const campaign = client.election('election').campaign('a')
    await campaign.wait()
    expect(await client.election('election').leader()).toBe('a')
    await campaign.resign()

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
    expect([...new Set(values)]).toEqual(['1', '2'])
  })
})
