import { setTimeout as sleep } from 'node:timers/promises'
import { renewLease } from '@synod/client/internal/cluster'
import type { Cluster } from '@synod/client/internal/cluster'
import { pick } from 'synod/internal/simulator'
import { rpc } from '../../../packages/server/src/proto/codec.ts'
import { checkEveryMember } from './links.ts'
import { isFailure, violation } from './trial.ts'
import type { Trial } from './trial.ts'

// A check of the campaign `server`: a new leader must keep each lease for as long as its predecessor has promised.
//
// The leader does not write every renewal of a lease to the log. Now and then it writes a "checkpoint", which tells its
// successor how long each lease has been idle. A lease counts as idle from the first checkpoint after its grant, so
// there are two cases for its first renewal:
//
// - Before the second checkpoint, the log shows no idle time. The leader acknowledges the renewal at once.
// - After it, the log shows idle time. The leader acknowledges the renewal only once a checkpoint has recorded it.

/**
 * A new leader adds a grace period to each lease, which would hide a small error. Checkpoints are up to a tenth of the
 * TTL apart, here 10 s. That is longer than the grace period, so a forgotten renewal shows.
 */
const ttlSeconds = 100
const leaseCount = 8
/** The pause before each renewal. All renewals together take 8 × 3 = 24 s, enough for at least two checkpoints. */
const pauseMs = 3000
/** How long the leader stays without power. */
const outageMs = 3000

/** An acknowledged renewal: the lease must last until this simulated time. */
interface Renewal {
  readonly id: bigint
  readonly until: number
}

/** Checks that a new leader honors the renewals of its predecessor. The cluster must have no other faults. */
export async function checkRenewals(trial: Trial): Promise<void> {
  const { world } = trial
  // This check's own stream of random numbers.
  const draws = world.site.draws.for('renewals')
  const client = trial.connectAdmin(pick(draws, world.members))
  const leaseIds = await Promise.all(Array.from({ length: leaseCount }, async () => tryGrant(client)))

  // All leases were granted together, and are now renewed one after another. That covers both cases: the first
  // renewals are acknowledged at once, and the last ones have to wait for a checkpoint.
  const renewals: Renewal[] = []
  let leader = await world.leader()
  for (const id of leaseIds) {
    if (id === undefined) continue

    await sleep(pauseMs)
    // Look up the leader before the renewal, so that no time passes between the last renewal and the power failure.
    leader = await world.leader()
    const sentAt = trial.now
    const response = await unlessFailed(renewLease(client, id))
    if (response !== undefined) renewals.push({ id, until: sentAt + 1000 * response.ttl })
  }

  // The leader loses power at the instant of the last acknowledgement.
  const restart = world.inject('power-failure', leader)
  await sleep(outageMs)
  restart()

  // Wait until all members follow one leader again.
  await world.waitForLeader(world.members.length)
  await checkEveryMember(trial)

  await Promise.all(renewals.map(async (renewal) => checkTimeLeft(trial, client, renewal)))
  client.close()
}

/** Returns the new lease's ID, or undefined if the call failed. */
async function tryGrant(client: Cluster): Promise<bigint | undefined> {
  const response = await unlessFailed(client.ask(...rpc('/etcdserverpb.Lease/LeaseGrant', { ttl: ttlSeconds })))
  return response?.id
}

async function checkTimeLeft(trial: Trial, client: Cluster, { id, until }: Renewal): Promise<void> {
  const response = await unlessFailed(client.ask(...rpc('/etcdserverpb.Lease/LeaseTimeToLive', { id })))
  // There is nothing to check without a response, or if the promised time has already passed.
  if (response === undefined || trial.now >= until) return

  // These two calls only record, for the statistics, that the seed has tested this guarantee.
  trial.markInForce('a new leader honors an acknowledged renewal')
  trial.count('renewals that a new leader had to honor')

  // The reported time is rounded down to whole seconds, so the lease may last up to a second longer.
  const latestEnd = trial.now + 1000 * (response.ttl + 1)
  if (latestEnd >= until) return

  const promised = Math.floor((until - trial.now) / 1000)
  const details = `lease ${id} has ${response.ttl} s left, but its renewal promised another ${promised} s`
  throw violation('a new leader honors an acknowledged renewal', details)
}

/** Returns undefined if the call fails, since it then promises nothing. Other checks demand that calls succeed. */
export async function unlessFailed<Response>(call: Promise<Response>): Promise<Response | undefined> {
  try {
    return await call
  } catch (error) {
    if (isFailure(error)) return undefined
    throw error
  }
}
