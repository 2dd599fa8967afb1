import { Etcd3, EtcdLockFailedError, type ITxnResponse } from 'etcd3'
import { expect, onTestFinished, test } from 'vitest'
import { RealCluster } from '../fixtures/real-cluster.ts'

// Goal: third-party clients work unmodified on a PBFT backup (a follower). Method: npm's etcd3 on two backups of a
// four-member cluster with real disks, sockets and signatures. Changes through one must be visible on the other.

/** A busy machine must not cause a view change, which could make a backup the primary. */
const timeouts = { electionTimeout: 10_000, heartbeatInterval: 100 }

/** A compare-and-swap succeeds only once. */
async function useTransaction(client: Etcd3, other: Etcd3): Promise<void> {
  await other.put('watched/a').value('1')
  const swap = async (value: string): Promise<ITxnResponse> =>
    client
      .if('watched/a', 'Value', '==', '1')
      .then(client.put('watched/a').value(value))
      .else(client.get('watched/a'))
      .commit()

  expect((await swap('2')).succeeded).toBe(true)
  expect(await swap('3')).toMatchObject({
    succeeded: false,
    responses: [{ response_range: { kvs: [{ value: Buffer.from('2') }] } }],
  })
  expect(await other.get('watched/a').string()).toBe('2')
}

/** A lease is renewed, and its revocation deletes its key. */
async function useLease(client: Etcd3, other: Etcd3): Promise<void> {
  const lease = client.lease(600, { autoKeepAlive: false })
  await lease.put('watched/leased').value('x')
  // The put has granted the lease, so this only returns its ID.
  const leaseId = await lease.grant()

  expect(await lease.keepaliveOnce()).toMatchObject({ TTL: '600' })
  expect((await other.get('watched/leased').exec()).kvs).toMatchObject([{ lease: leaseId }])

  await lease.revoke()
  expect(await other.get('watched/leased').string()).toBeNull()
}

/** A lock excludes the other client until it is released. */
async function useLock(client: Etcd3, other: Etcd3): Promise<void> {
  const lock = await client.lock('lock').ttl(600).acquire()
  await expect(other.lock('lock').acquire()).rejects.toThrow(EtcdLockFailedError)

  await lock.release()
  expect(await other.lock('lock').do(() => 'done')).toBe('done')
}

test("npm's etcd3 uses a transaction, a watch, a lease and a lock on a backup", async () => {
  const cluster = new RealCluster({ engine: 'pbft', ...timeouts })
  onTestFinished(() => cluster.stop())
  await cluster.start(4)
  // Members are numbered from 1, so 0 means that there is no primary.
  const primary = await cluster.leader()
  expect(primary).not.toBe(0)

  const connect = (number: number): Etcd3 => {
    const connected = new Etcd3({ hosts: cluster.member(number).url })
    onTestFinished(() => connected.close())
    return connected
  }

  // The two members after the primary.
  const client = connect((primary % 4) + 1)
  const other = connect(((primary + 1) % 4) + 1)

  const events: string[] = []
  const watcher = await client.watch().prefix('watched/').create()
  watcher.on('put', ({ key, value }) => void events.push(`${key.toString()} ${value.toString()}`))
  watcher.on('delete', ({ key }) => void events.push(`${key.toString()} deleted`))

  await useTransaction(client, other)
  await useLease(client, other)

  // The watch has seen all of that.
  await cluster.until(async () => events.length >= 4)
  expect(events).toEqual(['watched/a 1', 'watched/a 2', 'watched/leased x', 'watched/leased deleted'])
  await watcher.cancel()

  await useLock(client, other)

  // Both clients were connected to backups throughout.
  expect(await cluster.leader()).toBe(primary)
})
