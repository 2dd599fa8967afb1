import { expect, onTestFinished, test, vi } from 'vitest'
import { EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { noLeader } from '../../../test/fixtures/one-node.ts'
import type { OneNode } from '../../../test/fixtures/one-node.ts'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// Goal: a login without a quorum gives no more access than the password does. Such a login returns a "local token",
// which is not replicated. Method: single members whose reads and writes fail as they would without a quorum.

/** The metadata with which a client accepts a login from the member's own, possibly stale, state. */
const stale = { 'synod-serializable': 'true' }
const invalidToken = { error: { message: 'etcdserver: invalid auth token' } }

/** A member with authentication that has lost its quorum, and a token from a login in that state. */
async function withoutQuorum(): Promise<{ node: OneNode; client: EtcdClient; token: string }> {
  const node = await startedNode({ bcryptCost: 4 })
  for (const words of ['user add root:pw', 'user grant-role root root', 'auth enable'])
    await runCommandInProcess([...words.split(' '), '--endpoints', node.url])

  node.replica.failure = noLeader

  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())
  const { token } = (await client.call('Auth/Authenticate', { name: 'root', password: 'pw' }, stale)) as {
    token: string
  }
  return { node, client, token }
}

test('a local token is valid for reads at the member that issued it, and nowhere else', async () => {
  const { node, client, token } = await withoutQuorum()
  expect(await client.call('Maintenance/Status', {}, { token })).toHaveProperty('version')

  const other = await withoutQuorum()
  expect(await other.client.call('Maintenance/Status', {}, { token })).toMatchObject(invalidToken)

  // Even with a quorum, the token allows no writes.
  node.replica.failure = undefined
  expect(await client.call('KV/Put', { key: btoa('k') }, { token })).toMatchObject(invalidToken)
})

test('a local token is refused if it was edited, has expired, or the password has changed', async () => {
  const { node, client, token } = await withoutQuorum()
  const status = async (given: string): Promise<unknown> => client.call('Maintenance/Status', {}, { token: given })

  // The token's parts are separated by dots. The expiry is the one with 13 digits, and gets a 9 in front of it.
  const withLaterExpiry = token.replace(/\.(\d{13})\./, '.9$1.')
  for (const edited of ['local.', token.slice(0, -1), withLaterExpiry])
    expect(await status(edited)).toMatchObject(invalidToken)

  // The token's TTL passes.
  const clock = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + node.config.auth.tokenTtlMs)
  expect(await status(token)).toMatchObject(invalidToken)
  clock.mockRestore()

  node.etcd.member.store.users.change({ type: 'userPassword', name: 'root', password: new Uint8Array(0) })
  expect(await status(token)).toMatchObject(invalidToken)
})
