import { expect, onTestFinished, test, vi } from 'vitest'
import { Unknown } from 'synod/internal/core'
import { askHttp } from '../../../test/fixtures/ask-http.ts'
import { EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { grpcCodes } from '../../../test/fixtures/grpc-codes.ts'
import { noLeader } from '../../../test/fixtures/one-node.ts'
import type { OneNode } from '../../../test/fixtures/one-node.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'
import { rpcs } from '../rpcs.ts'

// Goal: a member serves no call under permissions that may be older than a change which it has acknowledged.
// Method: the API over a store without authentication, on a member that has restarted and finds no quorum.
//
// A restarted member may lack a change to the permissions for two reasons. With an "undecided change", its log has the
// change, but the member does not know that it is committed. In a "repair", its disk has lost records. Either way, the
// member cannot be sure that authentication is still off until it has caught up with a leader.

const { unavailable } = grpcCodes
/** The metadata with which a client accepts a response from the member's own state. */
const acceptsStale = { 'synod-serializable': 'true' }

/** A member in the state after a restart: it has not caught up, has no leader, and may lack a change for this cause. */
async function restarted(cause: 'repair' | 'undecided change'): Promise<{ node: OneNode; client: EtcdClient }> {
  const node = await startedNode()
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())

  // Every read and write that needs the cluster fails with this error.
  node.replica.failure = noLeader
  node.replica.machine.hasCaughtUp = false
  node.replica.repairing = cause === 'repair'
  Object.assign(node.etcd.member, { mayLackUsersChange: true })
  return { node, client }
}

test('a member that may lack a change refuses every call that needs a user', async () => {
  const { client } = await restarted('undecided change')
  const codes = new Set<number>()

  const emptyRequest = Buffer.alloc(0)
  // `rpcs` lists all methods of the API, each with the permission (`right`) that it requires.
  for (const [path, { right }] of rpcs) {
    if (right !== 'anybody') codes.add(await client.codeOf(path, emptyRequest))
  }

  expect([...codes]).toEqual([unavailable])
})

test('a member that may lack a change refuses clients that accept stale data', async () => {
  const { client } = await restarted('undecided change')
  const refused = { error: { code: unavailable } }

  expect(await client.call('Cluster/MemberList', {}, acceptsStale)).toMatchObject(refused)
  expect(await client.call('Auth/Authenticate', { name: 'root' }, acceptsStale)).toMatchObject(refused)
})

test('a member that may lack a change gives the console no report', async () => {
  const { node } = await restarted('undecided change')
  // A browser sends these headers for the console's own page.
  const headers = { origin: node.url, 'sec-fetch-site': 'same-origin' }

  const { status } = await askHttp(node.port, 'POST', '/console/api/cluster', '{}', headers)

  expect(status).toBe(503)
})

test('a member that may lack a change serves again once it has caught up', async () => {
  const { node, client } = await restarted('undecided change')

  // Requests to the cluster succeed again, and the first one shows the member that it has caught up.
  node.replica.failure = undefined

  expect(await client.call('Cluster/MemberList', {})).toHaveProperty('members')
})

test('a member under repair shows its status to anybody only if it has no trace of users', async () => {
  const { node, client } = await restarted('repair')
  // `errors` is a field of a successful status response, which reports the repair.
  expect(await client.call('Maintenance/Status', {})).toHaveProperty('errors')

  // A role is such a trace: it suggests that the lost records may have enabled authentication.
  node.etcd.member.store.apply({ type: 'users', change: { type: 'roleAdd', name: 'root' } })

  const message = expect.stringContaining('being repaired')
  expect(await client.call('Maintenance/Status', {})).toMatchObject({ error: { code: unavailable, message } })
})

// A member acknowledges such a change only once its disk says that the change is committed (`recordCommitIndex`). After
// a restart, it can then restore the change without a quorum.
test('a change to the users is not acknowledged unless its commit is recorded', async () => {
  const node = await startedNode()
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())
  const failure = new Unknown('the disk hangs', { code: 'timeout' })
  vi.spyOn(node.replica, 'recordCommitIndex').mockImplementation((done) => done(failure))

  const outcome = await client.call('Auth/RoleAdd', { name: 'root' })

  expect(outcome).toMatchObject({ error: { code: unavailable } })
})
