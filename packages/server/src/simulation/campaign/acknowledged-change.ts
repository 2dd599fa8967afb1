import { setTimeout as sleep } from 'node:timers/promises'
import type { Credentials } from '@synod/client'
import type { Cluster } from '@synod/client/internal/cluster'
import { isError, present } from 'synod/internal/core'
import { pick } from 'synod/internal/simulator'
import { rpc } from '../../proto/codec.ts'
import { clientUrlOf } from '../member-program.ts'
import { checkEveryMember } from './links.ts'
import { addUser } from './permissions.ts'
import { isFailure, root, violation } from './trial.ts'
import type { Trial } from './trial.ts'

// A check of `synod simulate server`: a change to the permissions must survive a crash, even at a member that then
// restarts alone and serves serializable reads from its own data.
//
// `trial.markInForce` asserts nothing. It only records that the seed has put a guarantee to the test.

/** The user whose permissions are changed. */
const visitor: Credentials = { name: 'visitor', password: 'visitor' }
/** The one key that the visitor may read. */
const key = Buffer.from('visited')

/**
 * A restarted member first looks for a leader, and only then serves its own data. This timeout outlasts that search.
 */
const probeTimeoutMs = 3000
/** How long a restarted member may take to serve reads. The slowest state machine replays its log in half of this. */
const restartLimitMs = 30_000

/** A call that tests whether access is granted. It goes to the JSON gateway, which has the same handlers as gRPC. */
interface Probe {
  readonly path: string
  readonly body: object
}

const range = { key: key.toString('base64'), serializable: true }
const readKey: Probe = { path: 'kv/range', body: range }
const logIn = (user: Credentials): Probe => ({ path: 'auth/authenticate', body: user })

// The calls that a member can serve without a quorum, grouped by who may make them.

/** These need the permission to read the key. */
const keyCalls: readonly Probe[] = [readKey, { path: 'kv/txn', body: { success: [{ request_range: range }] } }]
/** All that the visitor may call: the reads of the key, and the calls that are open to every user who is logged in. */
const userCalls: readonly Probe[] = [
  ...keyCalls,
  { path: 'maintenance/status', body: {} },
  { path: 'cluster/member/list', body: {} },
]
/** These need root's login. */
const rootCalls: readonly Probe[] = [
  { path: 'maintenance/hashkv', body: {} },
  { path: 'maintenance/load', body: {} },
  { path: 'maintenance/snapshot', body: {} },
]

/** A change to the permissions, and the visitor's calls that it forbids. */
interface Change {
  readonly name: string
  readonly request: () => ReturnType<typeof rpc>
  readonly forbids: readonly Probe[]
}

/** The change for a cluster without authentication. The visitor has no login there, so it loses all access. */
const enabling: Change = {
  name: 'enabled authentication',
  request: () => rpc('/etcdserverpb.Auth/AuthEnable'),
  forbids: [...userCalls, ...rootCalls],
}

/** The changes for a cluster in which authentication is already enabled. */
const withdrawals: readonly Change[] = [
  {
    name: 'revoked a permission',
    request: () => rpc('/etcdserverpb.Auth/RoleRevokePermission', { role: visitor.name, key }),
    forbids: keyCalls,
  },
  {
    name: 'revoked a role',
    request: () => rpc('/etcdserverpb.Auth/UserRevokeRole', { name: visitor.name, role: visitor.name }),
    forbids: keyCalls,
  },
  {
    name: 'deleted a role',
    request: () => rpc('/etcdserverpb.Auth/RoleDelete', { role: visitor.name }),
    forbids: keyCalls,
  },
  {
    name: 'deleted a user',
    request: () => rpc('/etcdserverpb.Auth/UserDelete', { name: visitor.name }),
    forbids: [...userCalls, logIn(visitor)],
  },
  {
    name: 'changed a password',
    request: () => rpc('/etcdserverpb.Auth/UserChangePassword', { name: visitor.name, password: 'another' }),
    forbids: [...userCalls, logIn(visitor)],
  },
]

/**
 * Checks that a member serves no call under permissions older than a change which it has acknowledged. The cluster must
 * have no other faults. `trial.hasUsers` says whether this seed runs with authentication.
 */
export async function checkAcknowledgedChange(trial: Trial): Promise<void> {
  const { world } = trial
  const draws = world.site.draws.for('acknowledged change')
  const member = pick(draws, world.members)
  const change = trial.hasUsers ? pick(draws, withdrawals) : enabling
  const fault = pick(draws, ['crash', 'power-failure'] as const)
  const admin = trial.connectAdmin()

  // 1. Make sure that the calls are served before the change. Otherwise their refusal afterwards would prove nothing.
  const token = await setUpUsers(trial, admin)
  await checkEveryMember(trial)
  const servedBefore = await servedAmong(member, change.forbids, token)
  if (servedBefore.length < change.forbids.length)
    throw violation('every member catches up and serves reads', `${member} served only ${servedBefore.join(', ')}`)

  // 2. Make the change at that member, and bring down all members at the instant of the acknowledgement.
  const endpoint = present(admin.endpoints[world.members.indexOf(member)], 'each member has an endpoint')
  await admin.changeAt(endpoint, ...change.request())
  const restarts = new Map(world.members.map((name) => [name, world.inject(fault, name)]))

  // 3. Restart only that member, so that no peer can tell it of the change, and try the calls again.
  const restartMember = restarts.get(member)
  restartMember?.()
  await probeLoneMember(trial, member, change, token)

  // 4. Return the cluster to the state that the following checks expect.
  for (const restart of restarts.values()) restart()
  await world.waitForLeader(world.members.length)
  if (!trial.hasUsers) await disableAuthentication(admin)
  admin.close()
  await checkEveryMember(trial)
}

/** Creates the users that the change needs. Returns the visitor's token, if authentication is enabled. */
async function setUpUsers(trial: Trial, admin: Cluster): Promise<string | undefined> {
  if (!trial.hasUsers) {
    // Authentication can be enabled only if root exists.
    await addUser(admin, root)
    return undefined
  }

  await addUser(admin, visitor)
  // In etcd's API, the permission type 0 is `READ`.
  const readPermission = { type: 0, key }
  await admin.change(...rpc('/etcdserverpb.Auth/RoleGrantPermission', { name: visitor.name, perm: readPermission }))
  const { token } = await admin.ask(...rpc('/etcdserverpb.Auth/Authenticate', visitor))
  return token
}

/**
 * Tries the forbidden calls again and again while the member starts up. A member that is not ready refuses everything,
 * which proves nothing. So after each round, root tries a read. Once that is served, the member is ready, and one last
 * round of the forbidden calls follows.
 */
async function probeLoneMember(trial: Trial, member: string, change: Change, token: string | undefined): Promise<void> {
  const deadline = trial.now + restartLimitMs
  trial.markInForce('no call is served under permissions older than an acknowledged change')
  trial.markInForce('a member that restarts alone serves serializable reads')

  let hasServedRoot = false
  for (;;) {
    const served = await servedAmong(member, change.forbids, token)
    if (served.length > 0) {
      const details = `${member} ${change.name}, restarted alone, and served ${served.join(', ')}`
      throw violation('no call is served under permissions older than an acknowledged change', details)
    }
    if (hasServedRoot) break

    if (trial.now > deadline)
      throw violation('a member that restarts alone serves serializable reads', `${member} ${change.name} before`)
    await sleep(200)
    hasServedRoot = await servesRoot(member)
  }

  trial.count('lone members that had to enforce an acknowledged change')
}

async function servesRoot(member: string): Promise<boolean> {
  const login = await responseTo(member, logIn(root))
  if (login === undefined) return false

  const { token } = JSON.parse(login) as { token: string }
  return (await responseTo(member, readKey, token)) !== undefined
}

/** Makes the calls at once, and returns the paths of those that were served. */
async function servedAmong(member: string, probes: readonly Probe[], token: string | undefined): Promise<string[]> {
  const responses = await Promise.all(probes.map(async (probe) => responseTo(member, probe, token)))
  return probes.filter((_, i) => responses[i] !== undefined).map(({ path }) => path)
}

/** Returns the first chunk of the response's body, or undefined if the call was refused or got no response. */
async function responseTo(member: string, { path, body }: Probe, token?: string): Promise<string | undefined> {
  // The first header tells the member that its own state is good enough, so that it does not wait for a quorum.
  const headers = { 'grpc-metadata-synod-serializable': 'true', ...(token !== undefined && { authorization: token }) }
  const request = { method: 'POST', headers, body: JSON.stringify(body), signal: AbortSignal.timeout(probeTimeoutMs) }

  try {
    const response = await fetch(`${clientUrlOf(member)}/v3/${path}`, request)
    const reader = present(response.body ?? undefined, 'the gateway sends a body').getReader()
    const { value } = await reader.read()
    await reader.cancel()

    // A streaming call, such as a snapshot, reports its error in the body, even with a successful HTTP status.
    const text = Buffer.from(value ?? []).toString()
    return response.ok && !text.startsWith('{"error"') ? text : undefined
  } catch (error) {
    const isUnanswered = isError(error) && (error.message === 'fetch failed' || error.name === 'TimeoutError')
    if (isUnanswered) return undefined
    throw error
  }
}

/** The members have just restarted, so an attempt may time out while they catch up. */
async function disableAuthentication(admin: Cluster): Promise<void> {
  for (;;) {
    try {
      await admin.change(...rpc('/etcdserverpb.Auth/AuthDisable'))
      return
    } catch (error) {
      if (!isFailure(error)) throw error
      await sleep(200)
    }
  }
}
