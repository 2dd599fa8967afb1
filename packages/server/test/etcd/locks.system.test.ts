import { describe, expect, onTestFinished, test, vi } from 'vitest'
import type { Unary } from 'synod/internal/grpc'
import { rangeOf } from 'synod/internal/store'
import { EtcdClient } from '../fixtures/etcd-client.ts'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import { noLeader } from '../fixtures/one-node.ts'
import type { OneNode } from '../fixtures/one-node.ts'
import { encode } from '../fixtures/reference.ts'
import { startedNode } from '../fixtures/started-node.ts'
import { until } from '../fixtures/until.ts'
import { lock as handleLock } from '../../src/etcd/locks/lock-service.ts'

// Goal: clients get a lock or leadership one at a time and in order, and a client that gives up leaves no orphaned key.
// Method: a third-party client over real connections, and calls that the test cancels. The `lock-election` transcripts
// cover the responses to single calls.
//
// Each client that wants the lock adds a key with its lease to a queue, and the client with the oldest key holds the
// lock. An election works the same way. The store starts at revision 1, and each put or deletion adds one.

const base64 = (value: string): string => Buffer.from(value).toString('base64')

function connected(node: OneNode): EtcdClient {
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())
  return client
}

async function grantLease(client: EtcdClient, id: number, seconds = 100): Promise<void> {
  await client.call('Lease/LeaseGrant', { ID: String(id), TTL: String(seconds) })
}

/** The callbacks for an operation that the test submits straight to the member, and whose outcome it does not need. */
const ignored = { applied: () => {}, readable: () => {}, failed: () => {} }
/** Releases the lock of lease 1. */
const deleteFirstKey = {
  type: 'deleteRange',
  key: Buffer.from('L/1'),
  rangeEnd: new Uint8Array(),
  prevKv: false,
} as const

/** The name of the lock or election in all tests. Its keys are `L/LEASE`. */
const lock = { name: base64('L') }

function queuedKeys({ etcd }: OneNode, prefix = 'L/'): string[] {
  const found = etcd.member.store.range(rangeOf(Buffer.from(prefix), { rangeEnd: Buffer.from('~') }))
  return found.type === 'range' ? found.kvs.map(({ key }) => Buffer.from(key).toString()) : []
}

/** Waits until this many calls are waiting for a change in the queue. */
async function untilWaiting(node: OneNode, count = 1): Promise<void> {
  await until(() => node.etcd.watches.waiting.size === count)
}

test('clients hold a lock one at a time, with increasing create revisions', async () => {
  const node = await startedNode()
  const client = connected(node)
  let holders = 0
  const created: number[] = []

  const work = async (id: number): Promise<void> => {
    await grantLease(client, id)
    const held = Object(await client.call('Lock/Lock', { ...lock, lease: String(id) })) as { key: string }
    holders++
    expect(holders).toBe(1)

    const { kvs } = Object(await client.call('KV/Range', { key: held.key })) as { kvs: { createRevision: string }[] }
    created.push(Number(kvs[0]?.createRevision))
    holders--
    await client.call('Lock/Unlock', { key: held.key })
  }

  await Promise.all(Array.from({ length: 20 }, async (_, i) => work(i + 1)))

  expect(created).toEqual(created.toSorted((a, b) => a - b))
  expect(new Set(created).size).toBe(20)
  expect(queuedKeys(node)).toEqual([])
  expect(node.etcd.watches.watches.count).toBe(0)
})

test('300 waiters on one connection get the lock in turn, and do not block its release', async () => {
  const node = await startedNode()
  const client = connected(node)
  const ids = Array.from({ length: 301 }, (_, i) => i + 1)
  for (const id of ids) node.etcd.member.store.apply({ type: 'leaseGrant', id: BigInt(id), ttlSeconds: 100 })

  const holders: number[] = []
  const all = ids.map(async (id) => {
    const held = Object(await client.call('Lock/Lock', { ...lock, lease: String(id) })) as { key: string }
    holders.push(id)
    // The first holder keeps the lock until all others wait.
    if (holders.length === 1) await untilWaiting(node, 300)
    await client.call('Lock/Unlock', { key: held.key })
  })
  await Promise.all(all)

  expect([holders, queuedKeys(node)]).toEqual([ids, []])
})

describe('pitfall G4: an expired lease holds nothing', () => {
  test.each([
    { call: 'Lock/Lock', message: 'mutex: session is expired' },
    { call: 'Election/Campaign', message: 'election: not leader' },
  ])('a waiting $call fails at once', async ({ call, message }) => {
    const node = await startedNode()
    const client = connected(node)
    await Promise.all([grantLease(client, 1), grantLease(client, 2)])
    await client.call(call, { ...lock, lease: '1' })
    const second = client.call(call, { ...lock, lease: '2' })
    await untilWaiting(node)

    await client.call('Lease/LeaseRevoke', { ID: '2' })

    expect(await second).toEqual({ error: { code: grpcCodes.unknown, message } })
    expect(queuedKeys(node)).toEqual(['L/1'])
  })

  test('the lease is checked after the wait, with a linearizable read', async () => {
    const node = await startedNode()
    const client = connected(node)
    await Promise.all([grantLease(client, 1), grantLease(client, 2)])
    await client.call('Lock/Lock', { ...lock, lease: '1' })
    const second = client.call('Lock/Lock', { ...lock, lease: '2' })
    await untilWaiting(node)

    // This member learns of the expiry only when it catches up for a read.
    const { replica } = node
    const read = replica.read.bind(replica)
    replica.read = (context) => {
      replica.read = read
      node.etcd.member.submit({ type: 'leaseRevoke', id: 2n }, ignored)
      read(context)
    }

    node.etcd.member.submit(deleteFirstKey, ignored)

    expect(await second).toEqual({ error: { code: grpcCodes.unknown, message: 'mutex: session is expired' } })
  })
})

describe('a client that gives up', () => {
  test.each(['Lock/Lock', 'Election/Campaign'])('%s: no key is left', async (call) => {
    const node = await startedNode()
    const client = connected(node)
    await Promise.all([grantLease(client, 1), grantLease(client, 2)])
    await client.call(call, { ...lock, lease: '1' })

    const noMetadata = {}
    const timeoutMs = 50
    expect(await client.call(call, { ...lock, lease: '2' }, noMetadata, timeoutMs)).toMatchObject({
      error: { code: grpcCodes.deadlineExceeded },
    })

    await until(() => queuedKeys(node).length === 1)
    expect(queuedKeys(node)).toEqual(['L/1'])
    expect(node.etcd.watches.waiting.size).toBe(0)
  })

  test('over HTTP too', async () => {
    const node = await startedNode()
    const client = connected(node)
    await Promise.all([grantLease(client, 1), grantLease(client, 2)])
    await client.call('Lock/Lock', { ...lock, lease: '1' })

    const abort = new AbortController()
    const body = JSON.stringify({ ...lock, lease: 2 })
    const answer = fetch(`${node.url}/v3/lock/lock`, { method: 'POST', body, signal: abort.signal })
    await untilWaiting(node)

    abort.abort()

    await expect(answer).rejects.toThrow('aborted')
    await until(() => queuedKeys(node).length === 1)
  })
})

/** A call that records its responses, and that the test can cancel. */
class CancellableCall implements Pick<Unary, 'respond' | 'fail' | 'onCancel' | 'metadata'> {
  cancelled = false
  readonly token: string | undefined
  readonly answers: string[] = []
  private listener = (): void => {}

  constructor(token?: string) {
    this.token = token
  }

  metadata(name: string): string | undefined {
    return name === 'token' ? this.token : undefined
  }

  onCancel(listener: () => void): void {
    this.listener = listener
  }

  respond(): void {
    if (!this.cancelled) this.answers.push('locked')
  }

  fail(code: number, message: string): void {
    this.answers.push(`${code} ${message}`)
  }

  cancel(): void {
    this.cancelled = true
    this.listener()
  }
}

/** Waits long enough for a request and the effects of its response. */
async function settle(): Promise<void> {
  for (let i = 0; i < 5; i++) await new Promise(setImmediate)
}

/**
 * Starts a member with leases 1 and 2. `requestLock` calls the Lock handler directly, and returns a call that the test
 * can cancel.
 */
async function startWithLeases(): Promise<{
  node: OneNode
  requestLock: (lease: number, token?: string) => CancellableCall
}> {
  // The lowest cost makes the hashing of passwords quick.
  const node = await startedNode({ bcryptCost: 4 })
  const client = connected(node)
  await Promise.all([grantLease(client, 1), grantLease(client, 2)])

  const requestLock = (id: number, token?: string): CancellableCall => {
    const call = new CancellableCall(token)
    handleLock(node.etcd, call as unknown as Unary, encode('v3lockpb.LockRequest', { ...lock, lease: id }))
    return call
  }
  return { node, requestLock }
}

describe('the key of a cancelled call', () => {
  test('is deleted even if the call was cancelled before the key was created', async () => {
    const { node, requestLock } = await startWithLeases()
    requestLock(1)

    requestLock(2).cancel()

    // Two keys are created, and one is deleted.
    await until(() => node.etcd.member.store.revision === 4)
    expect(queuedKeys(node)).toEqual(['L/1'])
  })

  test.each(['Lock/Lock', 'Election/Campaign'])('stays if another member has granted %s with it', async (call) => {
    const { node, requestLock } = await startWithLeases()
    const client = connected(node)
    requestLock(1)
    const older = requestLock(2)
    await untilWaiting(node)

    // Hold back the operation that withdraws the cancelled call's key, as if its member were frozen. The client asks
    // again with the same lease and gets the lock. Only then does the withdrawal reach the log.
    const submit = vi.spyOn(node.etcd.member, 'submit').mockImplementationOnce(() => {})
    older.cancel()
    const [late] = submit.mock.calls
    if (late === undefined) throw new Error('the member withdraws the key')

    await client.call('Lock/Unlock', { key: base64('L/1') })
    expect(await client.call(call, { ...lock, lease: '2' })).toHaveProperty('header')

    node.etcd.member.submit(...late)
    await settle()

    expect(queuedKeys(node)).toEqual(['L/2'])
  })

  test('is deleted even if it is first, when the member created the lease', async () => {
    const { node, requestLock } = await startWithLeases()

    // The lease 0 means none, so the member grants one.
    requestLock(0).cancel()

    // One key is created, and deleted.
    await until(() => node.etcd.member.store.revision === 3)
    expect(queuedKeys(node)).toEqual([])
  })

  test('stays with a lease that held it before', async () => {
    const { node, requestLock } = await startWithLeases()
    const first = requestLock(1)
    await until(() => first.answers.length === 1)

    requestLock(1).cancel()
    await settle()

    expect(queuedKeys(node)).toEqual(['L/1'])
  })

  test('stays for a newer call with the same lease', async () => {
    const { node, requestLock } = await startWithLeases()
    const holder = requestLock(1)
    await until(() => holder.answers.length === 1)
    const older = requestLock(2)
    const newer = requestLock(2)
    await untilWaiting(node, 2)

    older.cancel()
    node.etcd.member.submit(deleteFirstKey, ignored)

    await until(() => newer.answers.length === 1)
    expect(newer.answers).toEqual(['locked'])
    expect(queuedKeys(node)).toEqual(['L/2'])
  })

  test('is deleted as soon as there is a leader again', async () => {
    const { node, requestLock } = await startWithLeases()
    const holder = requestLock(1)
    await until(() => holder.answers.length === 1)
    const second = requestLock(2)
    await untilWaiting(node)

    vi.useFakeTimers({ toFake: ['setTimeout'] })
    onTestFinished(() => void vi.useRealTimers())
    node.replica.failure = noLeader
    second.cancel()
    await settle()

    node.replica.failure = undefined
    expect(queuedKeys(node)).toEqual(['L/1', 'L/2'])

    vi.runAllTimers()
    await settle()
    expect(queuedKeys(node)).toEqual(['L/1'])
  })

  test("is deleted even if its client's token has expired", async () => {
    const { node, requestLock } = await startWithLeases()
    const client = connected(node)

    await client.call('Auth/UserAdd', { name: 'root', password: 'root' })
    await client.call('Auth/UserGrantRole', { user: 'root', role: 'root' })
    await client.call('Auth/AuthEnable', {})
    const login = await client.call('Auth/Authenticate', { name: 'root', password: 'root' })
    const { token } = Object(login) as { token: string }

    const holder = requestLock(1, token)
    await until(() => holder.answers.length === 1)
    const second = requestLock(2, token)
    await untilWaiting(node)

    // Without its session, the token is no longer valid.
    node.etcd.member.store.users.sessions.clear()
    second.cancel()

    await until(() => queuedKeys(node).length === 1)
    expect(queuedKeys(node)).toEqual(['L/1'])
  })

  test('stays when the member stops, so the client keeps its position on another member', async () => {
    const { node, requestLock } = await startWithLeases()
    const holder = requestLock(1)
    await until(() => holder.answers.length === 1)
    const second = requestLock(2)
    await untilWaiting(node)

    node.etcd.watches.stop()

    expect(second.answers).toEqual(['14 etcdserver: server stopped'])
    expect(queuedKeys(node)).toEqual(['L/1', 'L/2'])
  })
})

describe('with authentication', () => {
  /** Turns authentication on, with `root`, and with `alice`, who has this permission. Returns their tokens. */
  async function enableAuth(
    client: EtcdClient,
    perm: Record<string, string>,
  ): Promise<{ root: string; alice: string }> {
    for (const name of ['root', 'alice']) {
      await client.call('Auth/UserAdd', { name, password: name })
      await client.call('Auth/RoleAdd', { name })
      await client.call('Auth/UserGrantRole', { user: name, role: name })
    }
    await client.call('Auth/RoleGrantPermission', { name: 'alice', perm })
    await client.call('Auth/AuthEnable', {})
    const logIn = async (name: string): Promise<string> =>
      String(Object(await client.call('Auth/Authenticate', { name, password: name })).token)
    return { root: await logIn('root'), alice: await logIn('alice') }
  }

  const denied = { error: { code: grpcCodes.unknown, message: 'etcdserver: permission denied' } }

  test('a user who may not read the queue gets no key in it', async () => {
    const { node } = await startWithLeases()
    const client = connected(node)
    const { alice: token } = await enableAuth(client, { permType: 'READWRITE', key: base64('L/1') })

    expect(await client.call('Lock/Lock', { ...lock, lease: '1' }, { token })).toEqual(denied)
    expect(queuedKeys(node)).toEqual([])
  })

  const queue = { key: base64('L/'), rangeEnd: base64('L0') }

  test.each([
    { call: 'Lock/Lock', permType: 'READ' },
    { call: 'Election/Campaign', permType: 'WRITE' },
  ])('a waiting $call is refused if its user has only $permType left', async ({ call, permType }) => {
    const { node } = await startWithLeases()
    const client = connected(node)
    const { root: token, alice } = await enableAuth(client, { permType: 'READWRITE', ...queue })

    await client.call(call, { ...lock, lease: '1' }, { token })
    const second = client.call(call, { ...lock, lease: '2' }, { token: alice })
    await untilWaiting(node)

    await client.call('Auth/RoleGrantPermission', { name: 'alice', perm: { permType, ...queue } }, { token })
    await client.call('Lock/Unlock', { key: base64('L/1') }, { token })

    expect(await second).toEqual(denied)
  })

  test('a client gets the lock although its token expired while it waited', async () => {
    const { node } = await startWithLeases()
    const client = connected(node)
    const { root, alice } = await enableAuth(client, { permType: 'READWRITE', ...queue })

    await client.call('Lock/Lock', { ...lock, lease: '1' }, { token: root })
    const second = client.call('Lock/Lock', { ...lock, lease: '2' }, { token: alice })
    await untilWaiting(node)

    const { sessions } = node.etcd.member.store.users
    for (const { id, user } of sessions.values()) if (user === 'alice') sessions.delete(id)
    await client.call('Lock/Unlock', { key: base64('L/1') }, { token: root })

    expect(await second).toMatchObject({ key: base64('L/2') })
  })
})

test('an observer sees each leader and each value, including the first leader', async () => {
  const node = await startedNode()
  const client = connected(node)
  await Promise.all([grantLease(client, 1), grantLease(client, 2)])

  const stream = client.stream('Election/Observe')
  stream.send(lock)
  await untilWaiting(node)

  const elected = Object(await client.call('Election/Campaign', { ...lock, lease: '1', value: base64('a') })) as {
    leader: object
  }
  const next = client.call('Election/Campaign', { ...lock, lease: '2', value: base64('c') })
  // The observer and the second candidate are waiting.
  await untilWaiting(node, 2)

  const { leader } = elected
  await client.call('Election/Proclaim', { leader, value: base64('b') } as never)
  await client.call('Election/Resign', { leader } as never)
  await next

  const values: string[] = []
  for (let i = 0; i < 3; i++) {
    const { kv } = Object(await stream.next()) as { kv: { value: string } }
    values.push(Buffer.from(kv.value, 'base64').toString())
  }
  expect(values).toEqual(['a', 'b', 'c'])

  stream.cancel()
  await untilWaiting(node, 0)
  expect(node.etcd.watches.watches.count).toBe(0)
})
