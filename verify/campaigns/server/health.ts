import type { FaultRecord } from '../../../packages/server/src/simulation/fault-injector.ts'
import { faultKinds } from '../../../packages/server/src/simulation/faults.ts'
import type { SimulatedWorld } from '../../../packages/server/src/simulation/simulated-world.ts'

/** After a fault begins or ends, members and clients get this long to detect it and fail over, in milliseconds. */
export const settleMs = 12_000

/**
 * Under faults, a failed call is not always a bug. This class tells from the faults so far when a failure has no
 * excuse. The checks of the campaign `server` ask it before they demand that a call succeeds or that a watch makes
 * progress.
 *
 * Every fault has a `target`, which is a member or a client's process. A network fault may also have a `peer`, and then
 * hits only the link between those two. Each method looks at the period from `since` until now, in simulated
 * milliseconds. A fault that still lasts has the `end` `Infinity`.
 */
export class Health {
  private readonly world: SimulatedWorld

  constructor(world: SimulatedWorld) {
    this.world = world
  }

  /**
   * The faults that were active at some time in the period. Clock faults are left out, because they excuse no failure:
   * drift stays within what Synod tolerates, and nothing may depend on the wall clock.
   */
  private faultsSince(since: number): FaultRecord[] {
    return this.world.faults.records.filter(({ type, end }) => end >= since && !type.startsWith('clock'))
  }

  private isMember(name: string): boolean {
    return this.world.members.includes(name)
  }

  /** The members that were slow in the period. They still pass health checks, so clients cannot avoid them at once. */
  slowMembers(since: number): string[] {
    const slowFaults = this.faultsSince(since).filter(({ type }) => type.startsWith('slow'))
    return this.world.members.filter((name) =>
      slowFaults.some(({ target, peer }) => target.name === name || peer?.name === name),
    )
  }

  /** Whether the process `client`, and the same majority of the members, were free of faults for the whole period. */
  hasMajority(client: string, since: number): boolean {
    const { members } = this.world
    const faults = this.faultsSince(since)
    if (faults.some(({ target }) => target.name === client)) return false

    // A healthy majority does not help if the leader is slow. Such a leader does not step down, because it cannot tell
    // whether the others are fast enough to elect a successor.
    if (this.slowMembers(since).some((name) => this.world.leadership.hasLed(name, since))) return false

    const unhealthy = new Set(faults.map((fault) => this.hostToAvoid(fault, client)))
    return members.filter((name) => !unhealthy.has(name)).length > members.length / 2
  }

  /**
   * The host that a healthy majority must do without because of this fault, if any. For a faulty link, one of its ends
   * is enough, because a majority without that member does not need the link.
   *
   *     target           peer             host to avoid
   *     m1               none             m1
   *     m1               m2 or `client`   m1
   *     another client   m1               m1
   *     another client   none             none
   *     m1               another client   none
   */
  private hostToAvoid({ target, peer }: FaultRecord, client: string): string | undefined {
    const isOnLinkToOtherClient = peer !== undefined && peer.name !== client && !this.isMember(peer.name)
    if (isOnLinkToOtherClient) return undefined

    return this.isMember(target.name) ? target.name : peer?.name
  }

  /**
   * Whether the cluster had to serve the client throughout the period. That needs a healthy majority, and enough time
   * to find it: from `settleMs` before the period on, no fault that could cause a failover may have begun or ended.
   */
  owesService(client: string, since: number): boolean {
    const calmSince = since - settleMs
    if (!this.hasMajority(client, calmSince)) return false

    // A fault that hits only a client's process gives nobody a reason to switch to another member.
    const mayCauseFailover = ({ target, peer }: FaultRecord): boolean =>
      this.isMember(target.name) || peer !== undefined
    const lastedThroughout = ({ start, end }: FaultRecord): boolean => start < calmSince && end === Infinity
    return this.faultsSince(calmSince).filter(mayCauseFailover).every(lastedThroughout)
  }

  /** Whether both hosts were running for the whole period, and able to talk to each other. */
  areConnected(host: string, otherHost: string, since: number): boolean {
    const pair = new Set([host, otherHost])
    const separatesPair = ({ type, target, peer }: FaultRecord): boolean => {
      // The fault must hit one of the two hosts. A faulty disk does not keep its host from talking.
      if (!pair.has(target.name) || faultKinds[type].affects === 'disk') return false

      const isOnLinkToThirdHost = peer !== undefined && !pair.has(peer.name)
      return !isOnLinkToThirdHost
    }
    return !this.faultsSince(since).some(separatesPair)
  }

  wasPaused(name: string, since: number): boolean {
    return this.faultsSince(since).some(({ type, target }) => type === 'pause' && target.name === name)
  }
}
