import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { Unknown, Writer } from 'synod/internal/core'
import type { Command } from 'synod/internal/core'
import { appendOperation, encodeOperation, putOf } from 'synod/internal/store'
import type { Operation } from 'synod/internal/store'
import { askHttp } from '../../../test/fixtures/ask-http.ts'
import { EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { noLeader } from '../../../test/fixtures/one-node.ts'
import type { OneNode } from '../../../test/fixtures/one-node.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'
import { rpcs } from '../rpcs.ts'
import { mayLackUsersChange } from './restored-permissions.ts'

// Goal: a member serves no call under permissions that may be older than a change which it has acknowledged.
// Method: the API over a store without authentication, on a member that has restarted and finds no quorum.
// An "undecided" command is in the member's log, but is not known to be committed.

/** gRPC's status code. */
const unavailable = 14
const acceptsStale = { 'synod-serializable': 'true' }
const put = putOf(Buffer.from('k'), Buffer.from('v'))

/** A log command with these operations. A writer's `control` is its buffer. */
function commandOf(...operations: Operation[]): Command {
  const command = new Writer()
  for (const operation of operations) {
    const out = new Writer()
    encodeOperation(out, operation)
    appendOperation(command, out.control.subarray(0, out.length))
  }
  return { origin: 'a', sequence: 1, checksum: 0, bytes: command.control.subarray(0, command.length) }
}

/** A member in the state after a restart: it has not caught up, has no leader, and may lack a change for this cause. */
async function restarted(cause: 'repair' | 'undecided change'): Promise<{ node: OneNode; client: EtcdClient }> {
  const node = await startedNode()
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())

  node.replica.failure = noLeader
  node.replica.machine.hasCaughtUp = false
  node.replica.repairing = cause === 'repair'
  Object.assign(node.etcd.member, { mayLackUsersChange: true })
  return { node, client }
}

describe('the restored permissions', () => {
  const isRepairing = false

  test('are trusted if the undecided commands only change keys', () => {
    expect(mayLackUsersChange(isRepairing, [commandOf(put, put)])).toBe(false)
  })

  test('are not trusted if an undecided command changes the users', () => {
    const operation = { type: 'users', change: { type: 'userDelete', name: 'alice' } } as const
    const asRoot = { type: 'caller', user: 'root', revision: 1, operation } as const

    expect(mayLackUsersChange(isRepairing, [commandOf(put), commandOf(put, operation)])).toBe(true)
    expect(mayLackUsersChange(isRepairing, [commandOf(asRoot)])).toBe(true)
  })

  test('are not trusted after a loss of records', () => {
    const hasLostRecords = true
    expect(mayLackUsersChange(hasLostRecords, [])).toBe(true)
  })
})

test('a member that may lack a change refuses every call that needs a user', async () => {
  const { client } = await restarted('undecided change')
  const codes = new Set<number>()

  for (const [path, { right }] of rpcs) if (right !== 'anybody') codes.add(await client.codeOf(path, Buffer.alloc(0)))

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
  expect(await client.call('Maintenance/Status', {})).toHaveProperty('errors')

  node.etcd.member.store.apply({ type: 'users', change: { type: 'roleAdd', name: 'root' } })

  const message = expect.stringContaining('being repaired')
  expect(await client.call('Maintenance/Status', {})).toMatchObject({ error: { code: unavailable, message } })
})

test('a change to the users is not acknowledged unless its commit is recorded', async () => {
  const node = await startedNode()
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())
  const failure = new Unknown('the disk hangs', { code: 'timeout' })
  vi.spyOn(node.replica, 'recordCommitIndex').mockImplementation((done) => done(failure))

  const outcome = await client.call('Auth/RoleAdd', { name: 'root' })

  expect(outcome).toMatchObject({ error: { code: unavailable } })
})
