import { setTimeout as sleep } from 'node:timers/promises'
import { pick } from 'synod/internal/simulator'
import { scenarioHost } from '../os/speeds.ts'
import { writeBurst } from './registers.ts'
import { isFailure, violation } from './trial.ts'
import type { Trial } from './trial.ts'

// The campaign's checks of replication: that values cross each link once, and that every member catches up.

/**
 * The total size of a burst of large values. It occupies the narrowest link for 1.6 s, and crosses two such links
 * within a request's timeout.
 */
const burstBytes = 2_000_000
/** How many times a link may carry a burst. Headers and heartbeats add far less than the excess over 1. */
const copiesMax = 1.25
/** How long a member may take to serve reads again. The slowest state machine catches up in about half of this. */
const catchUpMs = 30_000

/** Writes large values at one member, all at once. */
export async function writeLargeValues(trial: Trial, valueBytes: number): Promise<void> {
  await using client = trial.connect()
  const value = new Uint8Array(valueBytes)
  const write = async (): Promise<unknown> =>
    trial.call(scenarioHost, 'write in a burst of large values', async () => client.put('large', value))
  await Promise.all(Array.from({ length: burstBytes / valueBytes }, write))
}

/**
 * Checks that a burst of large values crosses each link only once. There must be no faults and no other writes.
 * `priorities` are the members' leader priorities, in the order of their names.
 */
export async function checkCopies(trial: Trial, valueBytes: number, priorities: readonly number[] = []): Promise<void> {
  const { members, site } = trial.world
  const priorityOf = (member: string): number => priorities[members.indexOf(member)] ?? 0
  const firstLeader = await trial.world.leader()
  const links = members.flatMap((from) =>
    members.map((to) => ({ from, to, before: site.network.link(from, to).carried })),
  )

  await writeLargeValues(trial, valueBytes)
  await checkEveryMember(trial)
  // If a member has sent extra copies, they are queued behind the values. Give them time to cross the link.
  await sleep(2000)

  trial.markInForce('a link without faults carries a value once')
  const lastLeader = await trial.world.leader()
  const hadHandover = priorityOf(lastLeader) > priorityOf(firstLeader)
  for (const { from, to, before } of links) {
    const copies = (site.network.link(from, to).carried - before) / burstBytes
    // A member may forward the values to the leader, take over because of its priority, and replicate them to it.
    const mayCarryTwice = hadHandover && from === lastLeader && to === firstLeader
    if (copies > copiesMax + (mayCarryTwice ? 1 : 0))
      throw violation('a link without faults carries a value once', `${from} sent ${to} ${copies.toFixed(1)} copies`)
  }

  trial.count(hadHandover ? 'bursts during a handover' : 'bursts that crossed each link once')
}

/** Checks that a restarted follower catches up, although no later write reveals what it has missed. */
export async function checkCatchUp(trial: Trial): Promise<void> {
  const { world } = trial
  const leader = await world.leader()
  const followers = world.members.filter((name) => name !== leader)
  const restart = world.inject('crash', pick(world.site.draws.for('catch-up'), followers))

  // If the members are far apart, the follower misses more appends than the leader may have in flight.
  const areMembersDistant = world.site.bottlenecks.longestRoundTrip > 100
  await writeBurst(trial, areMembersDistant ? 300 : 1)
  await sleep(1000)

  restart()
  await checkEveryMember(trial)
}

/**
 * Checks that each member soon serves three linearizable reads in a row. Each read goes to one member only, because a
 * client that knows all members would hide a stuck one by failing over.
 */
export async function checkEveryMember(trial: Trial): Promise<void> {
  // Before the first fault, no read may fail, so the deadline is already past.
  const deadline = trial.world.faults.records.length === 0 ? 0 : trial.now + catchUpMs

  const readAt = async (member: string): Promise<void> => {
    await using client = trial.connectTo(member)
    for (let served = 0; served < 3;) {
      try {
        await client.get('burst')
        served++
      } catch (error) {
        if (!isFailure(error)) throw error
        if (trial.now > deadline) throw violation('every member catches up and serves reads', error.message)
        served = 0
        await sleep(200)
      }
    }

    trial.count('members that had to serve reads')
    trial.markInForce('every member catches up and serves reads')
  }

  await Promise.all(trial.world.members.map(readAt))
}
