import { setTimeout as sleep } from 'node:timers/promises'
import type { Cluster } from '@synod/client/internal/cluster'
import { pick } from 'synod/internal/simulator'
import { rpc } from '../../../packages/server/src/proto/codec.ts'
import { checkEveryMember } from './links.ts'
import { unlessFailed } from './renewals.ts'
import { StreamHolder } from './stream-holder.ts'
import { root, violation } from './trial.ts'
import type { Trial } from './trial.ts'

// A check of the campaign `server`: a holder whose renewals reach a live leader keeps its lease, although the member
// that receives them cannot apply new entries.

const guarantee = 'a holder whose renewals reach a live leader keeps its lease'
const ttlSeconds = 6
/** Long enough for the members to notice the fault and end their streams, and for a whole TTL to pass after that. */
const faultMs = 18_000
/** The time for the leader to apply an expiration that it has proposed during the fault. */
const aftermathMs = 2000

// Together, these writes are several times as large as a journal segment of a simulated member.
const fillerBytes = 30_000
const fillerWrites = 10

/** The first two hit all members. */
const hindrances = ['hanging-disk', 'full-disk', 'lagging-follower'] as const
type Hindrance = (typeof hindrances)[number]

/** The cluster must have no other faults. By default, the seed chooses the hindrance. */
export async function checkLeaseIsKept(
  trial: Trial,
  hindrance: Hindrance = pick(trial.world.site.draws.for('kept leases'), hindrances),
): Promise<void> {
  if (hindrance === 'lagging-follower') await renewAtLaggingFollower(trial)
  else await renewWithoutDisks(trial, hindrance)

  await checkEveryMember(trial)
}

/** No member can write, so a holder gains nothing by moving to another. */
async function renewWithoutDisks(trial: Trial, fault: 'hanging-disk' | 'full-disk'): Promise<void> {
  const { world } = trial
  const admin = trial.connectAdmin()
  // One holder begins at each member. A member without such a stream may sync on its main thread, and freeze.
  const { members } = world
  const orders = members.map((_, first) => [...members.slice(first), ...members.slice(0, first)])
  const holders = await Promise.all(orders.map(async (order) => startHolder(trial, admin, order)))

  await sleep(aftermathMs)
  for (const member of members) world.inject(fault, member, { duration: faultMs })
  await Promise.all([useUpJournal(admin), sleep(faultMs + aftermathMs)])

  for (const holder of holders) {
    if (holder !== undefined) await checkLeasesExist(trial, admin, holder)
    holder?.close()
  }
  admin.close()
}

/** The holder knows only one follower. That takes no entries, so it learns of neither the login nor the lease. */
async function renewAtLaggingFollower(trial: Trial): Promise<void> {
  const { world } = trial
  const leader = await world.leader()
  const followers = world.members.filter((name) => name !== leader)
  const follower = pick(world.site.draws.for('kept leases: follower'), followers)
  const admin = trial.connectAdmin(leader)

  const startedAt = trial.now
  const freeSpace = world.inject('full-disk', follower)
  await useUpJournal(admin)
  const holder = await startHolder(trial, admin, [follower])
  await sleep(faultMs)

  // A member with a full disk cannot record a new term, so it may be unable to follow a new leader.
  const hasLeaderChanged = followers.some((name) => world.leadership.hasLed(name, startedAt))
  if (holder !== undefined && !hasLeaderChanged) await checkLeasesExist(trial, admin, holder)
  holder?.close()
  freeSpace()
  admin.close()
}

/**
 * A member notices a disk fault only when it writes, and a full disk only when its journal needs another file. This
 * writes more than the files that it has can hold, unless a write fails first.
 */
export async function useUpJournal(admin: Cluster): Promise<void> {
  const put = rpc('/etcdserverpb.KV/Put', { key: Buffer.from('filler'), value: new Uint8Array(fillerBytes) })
  for (let i = 0; i < fillerWrites; i++) {
    const response = await unlessFailed(admin.change(...put))
    if (response === undefined) return
  }
}

/** Logs in, and grants a lease for a new holder. Returns undefined if either call fails. */
async function startHolder(
  trial: Trial,
  admin: Cluster,
  members: readonly string[],
): Promise<StreamHolder | undefined> {
  const login = trial.hasUsers
    ? await unlessFailed(admin.ask(...rpc('/etcdserverpb.Auth/Authenticate', root)))
    : { token: undefined }
  const lease = await unlessFailed(admin.ask(...rpc('/etcdserverpb.Lease/LeaseGrant', { ttl: ttlSeconds })))
  if (login === undefined || lease === undefined) return undefined

  const holder = new StreamHolder(trial, members, login.token)
  holder.leases.add(lease.id)
  return holder
}

async function checkLeasesExist(trial: Trial, admin: Cluster, { leases, errors }: StreamHolder): Promise<void> {
  for (const id of leases) {
    const response = await unlessFailed(admin.ask(...rpc('/etcdserverpb.Lease/LeaseTimeToLive', { id })))
    if (response === undefined) continue

    trial.markInForce(guarantee)
    trial.count('leases that had to outlast a member that cannot write')
    if (response.ttl < 0)
      throw violation(guarantee, `lease ${id} has expired; its holder's errors: ${[...errors].join('; ') || 'none'}`)
  }
}
