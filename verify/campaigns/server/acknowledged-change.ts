import { setTimeout as sleep } from 'node:timers/promises'
import type { Cluster } from '@synod/client/internal/cluster'
import { present } from 'synod/internal/core'
import { pick } from 'synod/internal/simulator'
import { rpc } from '../../../packages/server/src/proto/codec.ts'
import { responseTo, servedAmong } from './access-probes.ts'
import { checkEveryMember } from './links.ts'
import { enabling, logIn, readKey, visitor, visitorKey, withdrawals, type Change } from './permission-changes.ts'
import { addUser } from './permissions.ts'
import { isFailure, root, violation } from './trial.ts'
import type { Trial } from './trial.ts'

// A check of the campaign `server`: a change to the permissions must survive a crash, even at a member that then
// restarts alone and serves serializable reads from its own data. Each change takes access away from one user, the
// `visitor`, and lists the calls that it forbids. `servedAmong` tries such calls, and returns those that were served.
//
// A `trial` is the simulated run of one random seed. `trial.markInForce` asserts nothing. It only records that the run
// has put a guarantee to the test.

/** How long a restarted member may take to serve reads. The slowest state machine replays its log in half of this. */
const restartLimitMs = 30_000

/**
 * Checks that a member serves no call under permissions older than a change which it has acknowledged. The cluster must
 * have no other faults. `trial.hasUsers` says whether this seed runs with authentication.
 */
export async function checkAcknowledgedChange(trial: Trial): Promise<void> {
  const { world } = trial
  const draws = world.site.draws.for('acknowledged change')
  const member = pick(draws, world.members)
  // With users, the change is one of the `withdrawals`, such as a revoked role. Otherwise it enables authentication.
  const change = trial.hasUsers ? pick(draws, withdrawals) : enabling
  const fault = pick(draws, ['crash', 'power-failure'] as const)
  const admin = trial.connectAdmin()

  // 1. Make sure that the calls are served before the change. Otherwise their refusal afterwards would prove nothing.
  const token = await setUpUsers(trial, admin)
  // This waits until each member serves linearizable reads, and so knows the new users.
  await checkEveryMember(trial)
  const servedBefore = await servedAmong(member, change.forbids, token)
  if (servedBefore.length < change.forbids.length)
    throw violation('every member catches up and serves reads', `${member} served only ${servedBefore.join(', ')}`)

  // 2. Make the change at that member, and bring down all members at the instant of the acknowledgement.
  const endpoint = present(admin.endpoints[world.members.indexOf(member)], 'each member has an endpoint')
  await admin.changeAt(endpoint, ...change.request())
  // `inject` starts a fault, and returns the function that ends it, which here restarts the member.
  const restarts = new Map(world.members.map((name) => [name, world.inject(fault, name)]))

  // 3. Restart only that member, so that no peer can tell it of the change, and try the calls again.
  const restartMember = present(restarts.get(member), 'every member was brought down')
  restartMember()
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
  const readPermission = { type: 0, key: visitorKey }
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

/** Whether root can log in at the member and read the visitor's key. */
async function servesRoot(member: string): Promise<boolean> {
  const login = await responseTo(member, logIn(root))
  if (login === undefined) return false

  const { token } = JSON.parse(login) as { token: string }
  return (await responseTo(member, readKey, token)) !== undefined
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
