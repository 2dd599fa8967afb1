import { setTimeout as sleep } from 'node:timers/promises'
import { pick } from 'synod/internal/simulator'
import { scenarioHost } from '../../../packages/server/src/simulation/os/speeds.ts'
import { writeBurst } from './registers.ts'
import { isFailure, violation } from './trial.ts'
import type { Trial } from './trial.ts'

// The checks of replication in the campaign `server`: values cross each link once, and every member catches up.
// `trial.markInForce` and `trial.count` assert nothing. They only record what the seed has tested.

/**
 * The total size of a burst of large values. The narrowest simulated link needs 1.6 s for it, so the burst can cross
 * two such links, to the leader and on to a follower, within a request's timeout.
 */
const burstBytes = 2_000_000
/** How many times a link may carry the bytes of a burst: once, with a generous margin for headers and heartbeats. */
const copiesMax = 1.25
/** How long a member may take to serve reads again. The slowest state machine catches up in about half of this. */
const catchUpMs = 30_000
/** The members count as distant if a round trip between them takes longer than this. */
const distantRoundTripMs = 100

/** Writes `burstBytes` in values of the given size, all at once and through one member. */
export async function writeLargeValues(trial: Trial, valueBytes: number): Promise<void> {
  await using client = trial.connect()
  const value = new Uint8Array(valueBytes)
  const write = async (): Promise<unknown> =>
    trial.call(scenarioHost, 'write in a burst of large values', async () => client.put('large', value))
  await Promise.all(Array.from({ length: burstBytes / valueBytes }, write))
}

/**
 * Checks that a burst of large values crosses each link only once. There must be no faults and no other writes.
 * `priorities` has each member's leader priority, in the order of `world.members`. A leader hands its role over to a
 * member with a higher priority.
 */
export async function checkValuesCrossLinksOnce(
  trial: Trial,
  valueBytes: number,
  priorities: readonly number[] = [],
): Promise<void> {
  const { members, site } = trial.world
  const priorityOf = (member: string): number => priorities[members.indexOf(member)] ?? 0
  const firstLeader = await trial.world.leader()
  const bytesCarried = (from: string, to: string): number => site.network.link(from, to).carried
  const links = members.flatMap((from) => members.map((to) => ({ from, to, bytesBefore: bytesCarried(from, to) })))

  await writeLargeValues(trial, valueBytes)
  await checkEveryMember(trial)
  // If a member has sent extra copies, they are queued behind the values. Give them time to cross the link.
  await sleep(2000)

  trial.markInForce('a link without faults carries a value once')
  const lastLeader = await trial.world.leader()
  const hadHandover = priorityOf(lastLeader) > priorityOf(firstLeader)
  for (const { from, to, bytesBefore } of links) {
    const copies = (bytesCarried(from, to) - bytesBefore) / burstBytes
    // After a handover, one link may rightly have carried the values twice. The new leader may have forwarded them to
    // the old one while it was still a follower, and then have replicated them to it as the leader.
    const mayCarryTwice = hadHandover && from === lastLeader && to === firstLeader
    const copiesAllowed = mayCarryTwice ? copiesMax + 1 : copiesMax
    if (copies > copiesAllowed)
      throw violation('a link without faults carries a value once', `${from} sent ${to} ${copies.toFixed(1)} copies`)
  }

  trial.count(hadHandover ? 'bursts during a handover' : 'bursts that crossed each link once')
}

/** Checks that a restarted follower catches up, although no later write reveals what it has missed. */
export async function checkCatchUp(trial: Trial): Promise<void> {
  const { world } = trial
  const leader = await world.leader()
  const followers = world.members.filter((name) => name !== leader)
  const follower = pick(world.site.draws.for('catch-up'), followers)
  const restart = world.inject('crash', follower)

  // A leader has only a limited number of appends in flight to a follower, which matters if round trips are long. So in
  // that case, let the follower miss 300 writes, which is more than that limit.
  const areMembersDistant = world.site.bottlenecks.longestRoundTrip > distantRoundTripMs
  const missedWrites = areMembersDistant ? 300 : 1
  await writeBurst(trial, missedWrites)
  await sleep(1000)

  restart()
  await checkEveryMember(trial)
}

/**
 * Checks that each member soon serves three linearizable reads in a row. Each read goes to one member only, because a
 * client that knows all members would hide a stuck one by failing over.
 */
export async function checkEveryMember(trial: Trial): Promise<void> {
  // After faults, the members get time to catch up. Before the first fault, no read may fail at all.
  const hasHadFaults = trial.world.faults.records.length > 0
  const failuresAllowedUntil = hasHadFaults ? trial.now + catchUpMs : 0

  await Promise.all(trial.world.members.map(async (member) => checkReadsAt(trial, member, failuresAllowedUntil)))
}

async function checkReadsAt(trial: Trial, member: string, failuresAllowedUntil: number): Promise<void> {
  await using client = trial.connectTo(member)

  let servedInARow = 0
  while (servedInARow < 3) {
    try {
      // Any key will do, and it need not exist.
      await client.get('burst')
      servedInARow++
    } catch (error) {
      if (!isFailure(error)) throw error
      if (trial.now > failuresAllowedUntil) throw violation('every member catches up and serves reads', error.message)
      servedInARow = 0
      await sleep(200)
    }
  }

  trial.count('members that had to serve reads')
  trial.markInForce('every member catches up and serves reads')
}
