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

/** The user whose permissions are changed, and the one key that this user may read. */
const visitor: Credentials = { name: 'visitor', password: 'visitor' }
const key = Buffer.from('visited')

/** The timeout of a probe. It is longer than a restarted member looks for a leader before it serves its own data. */
const callMs = 3000
/** How long a restarted member may take to serve reads. The slowest state machine replays its log in half of this. */
const restartMs = 30_000

/** A call of the JSON gateway, which has the same handlers as gRPC. */
interface Probe {
  readonly path: string
  readonly body: object
}

const range = { key: key.toString('base64'), serializable: true }
const readKey: Probe = { path: 'kv/range', body: range }
const logIn = (user: Credentials): Probe => ({ path: 'auth/authenticate', body: user })

// The calls that a member can serve without a quorum. They need a permission for the key, any login, or root's login.
const keyCalls: readonly Probe[] = [readKey, { path: 'kv/txn', body: { success: [{ request_range: range }] } }]
const userCalls: readonly Probe[] = [
  ...keyCalls,
  { path: 'maintenance/status', body: {} },
  { path: 'cluster/member/list', body: {} },
]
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
 * Checks that a member serves no call under permissions older than a change which it has acknowledged. All members
 * crash at the instant of the acknowledgement, and that member restarts alone. There must be no other faults.
 */
export async function checkAcknowledgedChange(trial: Trial): Promise<void> {
  const { world } = trial
  const draws = world.site.draws.for('acknowledged change')
  const member = pick(draws, world.members)
  const change = trial.hasUsers ? pick(draws, withdrawals) : enabling
  const fault = pick(draws, ['crash', 'power-failure'] as const)
  const admin = trial.connectAdmin()

  // A refusal proves something only if the same call was served before.
  const token = await admitVisitor(trial, admin)
  await checkEveryMember(trial)
  const before = await servedAmong(member, change.forbids, token)
  if (before.length < change.forbids.length)
    throw violation('every member catches up and serves reads', `${member} served only ${before.join(', ')}`)

  const endpoint = present(admin.endpoints[world.members.indexOf(member)], 'each member has an endpoint')
  await admin.changeAt(endpoint, ...change.request())
  const restarts = new Map(world.members.map((name) => [name, world.inject(fault, name)]))

  restarts.get(member)?.()
  await probeLoneMember(trial, member, change, token)

  for (const restart of restarts.values()) restart()
  await world.followedBy(world.members.length)
  if (!trial.hasUsers) await disableAuthentication(admin)
  admin.close()
  await checkEveryMember(trial)
}

/** Creates the users that the change needs. Returns the visitor's token, if authentication is enabled. */
async function admitVisitor(trial: Trial, admin: Cluster): Promise<string | undefined> {
  if (!trial.hasUsers) {
    await addUser(admin, root)
    return undefined
  }

  await addUser(admin, visitor)
  const readPermission = { type: 0, key }
  await admin.change(...rpc('/etcdserverpb.Auth/RoleGrantPermission', { name: visitor.name, perm: readPermission }))
  const { token } = await admin.ask(...rpc('/etcdserverpb.Auth/Authenticate', visitor))
  return token
}

/** Tries the forbidden calls from the member's restart until it serves root a read, and once more after that. */
async function probeLoneMember(trial: Trial, member: string, change: Change, token: string | undefined): Promise<void> {
  const deadline = trial.now + restartMs
  trial.markInForce('no call is served under permissions older than an acknowledged change')
  trial.markInForce('a member that restarts alone serves serializable reads')

  for (let isServing = false; ; isServing = await servesRoot(member)) {
    const served = await servedAmong(member, change.forbids, token)
    if (served.length > 0) {
      const details = `${member} ${change.name}, restarted alone, and served ${served.join(', ')}`
      throw violation('no call is served under permissions older than an acknowledged change', details)
    }

    if (isServing) return trial.count('lone members that had to enforce an acknowledged change')
    if (trial.now > deadline)
      throw violation('a member that restarts alone serves serializable reads', `${member} ${change.name} before`)
    await sleep(200)
  }
}

async function servesRoot(member: string): Promise<boolean> {
  const login = await responseTo(member, logIn(root), undefined)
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
  const headers = { 'grpc-metadata-synod-serializable': 'true', ...(token !== undefined && { authorization: token }) }
  const request = { method: 'POST', headers, body: JSON.stringify(body), signal: AbortSignal.timeout(callMs) }

  try {
    const response = await fetch(`${clientUrlOf(member)}/v3/${path}`, request)
    const reader = present(response.body ?? undefined, 'the gateway sends a body').getReader()
    const { value } = await reader.read()
    await reader.cancel()

    // A stream reports its error in the body.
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
