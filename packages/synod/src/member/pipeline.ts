import { longestRoundTrip, type Index, type Milliseconds, type NodeId } from '../core/index.ts'
import type { MemberCore } from './member-core.ts'

type Core = Pick<MemberCore, 'ports' | 'options' | 'engine' | 'status' | 'links'>

/** Commands and read index requests are at least this far apart while others are in flight, so they are still batched. */
export const spacingMin: Milliseconds = 2

/** The share of the engine's `undecidedMax` that a single member aims to use. */
const utilization = 0.95
/** The commands of several members reach the leader unevenly, so each counts this many times. */
const margin = 1.25

/**
 * Returns how much may be in flight: twice what the path delivers in its round trip. The result doubles with each
 * round trip until a queue begins to form.
 */
export function windowAfter(delivered: number, took: Milliseconds, roundTrip: Milliseconds): number {
  return 2 * delivered * Math.min(1, roundTrip / Math.max(took, 1))
}

/** Estimates the time that a request spends on the links: to the leader, and from there to the voters. */
export function roundTripsVia({ links, status }: Pick<Core, 'links' | 'status'>, leader: NodeId): Milliseconds {
  return links.roundTrip(leader) + longestRoundTrip(links, status.membership.voters)
}

/** What was in flight when a command was proposed, including that command. */
export interface Departure {
  readonly at: Milliseconds
  readonly commands: number
  readonly bytes: number
  readonly decided: Index
}

/**
 * Paces commands between distant members. Waiting for a decision would add up to a round trip to each write, so commands
 * leave at short intervals instead, as long as the links and the engine keep up.
 */
export class Pipeline {
  private readonly core: Core
  private spacing = spacingMin
  private windowBytes = 0

  constructor(core: Core) {
    this.core = core
  }

  /** Returns when the next command may follow those in flight, or Infinity if it must wait for a decision. */
  nextDeparture(
    leader: NodeId,
    oldest: Departure,
    newest: Departure,
    bytesInFlight: number,
    isFull: boolean,
  ): Milliseconds {
    const { options, ports } = this.core
    const roundTrips = roundTripsVia(this.core, leader)
    // A command is passed on only once it has arrived whole, so each of two hops holds one more.
    if (roundTrips === 0 || bytesInFlight >= this.windowBytes + 2 * options.proposals.commandBytes) return Infinity
    // Something other than distance delays the oldest command, such as a slow disk. Larger batches help then.
    if (!isFull && ports.clock.now() - oldest.at > 4 * roundTrips) return Infinity
    return newest.at + this.spacing
  }

  decided(leader: NodeId, { at, commands, bytes, decided }: Departure, now: Milliseconds): void {
    const roundTrips = roundTripsVia(this.core, leader)
    if (roundTrips === 0) return
    const { engine, status, links } = this.core
    const took = now - at
    this.windowBytes = windowAfter(bytes, took, roundTrips)
    if (engine.undecidedMax === undefined || took <= 0) return
    // The members share the engine's limit. Each takes what the others leave, but at least an equal part.
    const capacity = (utilization * engine.undecidedMax * took) / Math.max(spacingMin, took - links.roundTrip(leader))
    const ofOthers = Math.max(0, status.decided - decided - commands)
    const share = Math.max(capacity - margin * ofOthers, capacity / margin / status.membership.voters.length)
    // Adjust gradually, or members that react to each other would oscillate.
    this.spacing += (Math.max(spacingMin, Math.min(took / share, roundTrips)) - this.spacing) / 16
  }
}
