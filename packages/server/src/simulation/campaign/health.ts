import type { FaultRecord } from '../fault-injector.ts'
import { faultKinds } from '../faults.ts'
import type { SimulatedWorld } from '../simulated-world.ts'

/** After a fault begins or ends, members and clients get this long to detect it and fail over, in milliseconds. */
export const settleMs = 12_000

/**
 * Tells from the faults so far what the cluster owes its clients. The campaign's checks ask it before they demand that
 * a call succeeds or that a watch makes progress. All times are world times in milliseconds.
 */
export class Health {
  private readonly world: SimulatedWorld

  constructor(world: SimulatedWorld) {
    this.world = world
  }

  /**
   * The faults that were active at some time since then. Clock faults are left out, because they excuse no failure:
   * drift stays within what Synod tolerates, and nothing may depend on the wall clock.
   */
  private faultsSince(since: number): FaultRecord[] {
    return this.world.faults.records.filter(({ type, end }) => end >= since && !type.startsWith('clock'))
  }

  /**
   * The members that have been slow since then. They respond to health checks, so clients cannot avoid them at once.
   */
  slowMembers(since: number): string[] {
    const slow = this.faultsSince(since).filter(({ type }) => type.startsWith('slow'))
    return this.world.members.filter((name) =>
      slow.some(({ target, peer }) => [target.name, peer?.name].includes(name)),
    )
  }

  /** Whether the process `client` and one majority of the members have had no fault since then. */
  hasMajority(client: string, since: number): boolean {
    const { members } = this.world
    const faults = this.faultsSince(since)
    const hit = new Set(faults.map(({ target }) => target.name))
    if (hit.has(client)) return false

    // A slow leader keeps its leadership. It cannot tell whether the others are fast enough to elect a successor.
    if (this.slowMembers(since).some((name) => this.world.hasLed(name, since))) return false

    // A fault on a link to another process does not concern this client.
    const concerns = ({ peer }: FaultRecord): boolean =>
      peer === undefined || peer.name === client || members.includes(peer.name)

    // A fault counts against its target if that is a member, and otherwise against the other end of its link.
    const unhealthy = new Set<string | undefined>()
    for (const { target, peer } of faults.filter(concerns))
      unhealthy.add(members.includes(target.name) ? target.name : peer?.name)

    return members.filter((name) => !unhealthy.has(name)).length > members.length / 2
  }

  /** Whether the client must have been served since then: it has a healthy majority, and has had time to find it. */
  owesService(client: string, since: number): boolean {
    const from = since - settleMs
    // A fault that has begun or ended since then may have caused a failover that is still in progress.
    const isChange = ({ start, end }: FaultRecord): boolean => start >= from || end < Infinity
    const isRelevant = ({ target, peer }: FaultRecord): boolean =>
      this.world.members.includes(target.name) || peer !== undefined
    return this.hasMajority(client, from) && !this.faultsSince(from).filter(isRelevant).some(isChange)
  }

  /** Whether both hosts have been running since then, and able to talk to each other. Disk faults do not matter. */
  areConnected(host: string, otherHost: string, since: number): boolean {
    return this.faultsSince(since).every(({ type, target, peer }) => {
      if (![host, otherHost].includes(target.name) || faultKinds[type].affects === 'disk') return true

      // A fault at one of the two is harmless only if it is limited to the link to a third host.
      return peer !== undefined && ![host, otherHost].includes(peer.name)
    })
  }

  wasPaused(name: string, since: number): boolean {
    return this.faultsSince(since).some(({ type, target }) => type === 'pause' && target.name === name)
  }
}
