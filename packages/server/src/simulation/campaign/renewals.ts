import { setTimeout as sleep } from 'node:timers/promises'
import { renewLease } from '@synod/client/internal/cluster'
import type { Cluster } from '@synod/client/internal/cluster'
import { pick } from 'synod/internal/simulator'
import { rpc } from '../../proto/codec.ts'
import { checkEveryMember } from './links.ts'
import { isFailure, violation } from './trial.ts'
import type { Trial } from './trial.ts'

/**
 * The leader records the remaining time of leases in the log now and then, in checkpoints. With this TTL, they are
 * further apart than the grace period that a new leader gives each lease, which would otherwise hide small errors.
 */
const ttlSeconds = 100
const leaseCount = 8
/** The pause between two renewals. The renewals of all leases together span more than two checkpoints. */
const pauseMs = 3000

/** An acknowledged renewal: the lease must last until this time. */
interface Renewal {
  readonly id: bigint
  readonly until: number
}

/**
 * Checks that a new leader honors the renewals of its predecessor. Leases of the same age are renewed one after
 * another, so that some renewals are acknowledged before they are recorded and others wait for a checkpoint. The leader
 * loses power at the instant of the last acknowledgement. There must be no other faults.
 */
export async function checkRenewals(trial: Trial): Promise<void> {
  const { world } = trial
  const draws = world.site.draws.for('renewals')
  const client = trial.connectAdmin(pick(draws, world.members))
  const granted = await Promise.all(Array.from({ length: leaseCount }, async () => grant(client)))

  const renewals: Renewal[] = []
  let leader = await world.leader()
  for (const id of granted) {
    if (id === undefined) continue

    await sleep(pauseMs)
    leader = await world.leader()
    const sentAt = trial.now
    const response = await unlessFailed(renewLease(client, id))
    if (response !== undefined) renewals.push({ id, until: sentAt + 1000 * response.ttl })
  }

  const restart = world.inject('power-failure', leader)
  await sleep(pauseMs)
  restart()
  await world.followedBy(world.members.length)
  await checkEveryMember(trial)

  await Promise.all(renewals.map(async (renewal) => checkTimeLeft(trial, client, renewal)))
  client.close()
}

/** Returns the new lease's ID, or undefined if the call failed. */
async function grant(client: Cluster): Promise<bigint | undefined> {
  const response = await unlessFailed(client.ask(...rpc('/etcdserverpb.Lease/LeaseGrant', { ttl: ttlSeconds })))
  return response?.id
}

async function checkTimeLeft(trial: Trial, client: Cluster, { id, until }: Renewal): Promise<void> {
  const response = await unlessFailed(client.ask(...rpc('/etcdserverpb.Lease/LeaseTimeToLive', { id })))
  if (response === undefined || trial.now >= until) return

  trial.markInForce('a new leader honors an acknowledged renewal')
  trial.count('renewals that a new leader had to honor')

  // The remaining time is rounded down to whole seconds.
  const latestEnd = trial.now + 1000 * (response.ttl + 1)
  if (latestEnd >= until) return
  const promised = Math.floor((until - trial.now) / 1000)
  const details = `lease ${id} has ${response.ttl} s left, but its renewal promised another ${promised} s`
  throw violation('a new leader honors an acknowledged renewal', details)
}

/** Returns undefined if the call fails, since it then promises nothing. Other checks demand that calls succeed. */
async function unlessFailed<Response>(call: Promise<Response>): Promise<Response | undefined> {
  try {
    return await call
  } catch (error) {
    if (isFailure(error)) return undefined
    throw error
  }
}
