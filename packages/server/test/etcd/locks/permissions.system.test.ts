import { describe, expect, test } from 'vitest'
import type { EtcdClient } from '../../fixtures/etcd-client.ts'
import { grpcCodes } from '../../fixtures/grpc-codes.ts'
import { connectTo, lock, queuedKeys, startWithLeases, untilCallsWait } from '../../fixtures/locks/lock-queue.ts'

// Goal: a lock or an election needs permission to read and write its queue, also after a wait. Each client that wants
// the lock `L` adds the key `L/LEASE` to that queue. Method: a third-party client, and a member with leases 1 and 2.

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

    const logIn = async (name: string): Promise<string> => {
      const { token } = (await client.call('Auth/Authenticate', { name, password: name })) as { token: string }
      return token
    }
    return { root: await logIn('root'), alice: await logIn('alice') }
  }

  const denied = { error: { code: grpcCodes.unknown, message: 'etcdserver: permission denied' } }

  test('a user who may not read the queue gets no key in it', async () => {
    const { node } = await startWithLeases()
    const client = connectTo(node)
    const { alice: token } = await enableAuth(client, { permType: 'READWRITE', key: btoa('L/1') })

    expect(await client.call('Lock/Lock', { ...lock, lease: '1' }, { token })).toEqual(denied)
    expect(queuedKeys(node)).toEqual([])
  })

  /** The range of all keys in the lock's queue. "0" is the character after "/". */
  const queue = { key: btoa('L/'), rangeEnd: btoa('L0') }

  test.each([
    { call: 'Lock/Lock', permType: 'READ' },
    { call: 'Election/Campaign', permType: 'WRITE' },
  ])('a waiting $call is refused if its user has only $permType left', async ({ call, permType }) => {
    const { node } = await startWithLeases()
    const client = connectTo(node)
    const { root: token, alice } = await enableAuth(client, { permType: 'READWRITE', ...queue })

    await client.call(call, { ...lock, lease: '1' }, { token })
    const second = client.call(call, { ...lock, lease: '2' }, { token: alice })
    await untilCallsWait(node)

    // A grant for the same range replaces Alice's READWRITE.
    await client.call('Auth/RoleGrantPermission', { name: 'alice', perm: { permType, ...queue } }, { token })
    await client.call('Lock/Unlock', { key: btoa('L/1') }, { token })

    expect(await second).toEqual(denied)
  })

  test('a client gets the lock although its token expired while it waited', async () => {
    const { node } = await startWithLeases()
    const client = connectTo(node)
    const { root, alice } = await enableAuth(client, { permType: 'READWRITE', ...queue })

    await client.call('Lock/Lock', { ...lock, lease: '1' }, { token: root })
    const second = client.call('Lock/Lock', { ...lock, lease: '2' }, { token: alice })
    await untilCallsWait(node)

    // Without its session, Alice's token is no longer valid.
    const { sessions } = node.etcd.member.store.users
    for (const { id, user } of sessions.values()) if (user === 'alice') sessions.delete(id)
    await client.call('Lock/Unlock', { key: btoa('L/1') }, { token: root })

    expect(await second).toMatchObject({ key: btoa('L/2') })
  })
})
