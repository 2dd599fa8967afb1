import { longestRoundTrip, type Index, type Milliseconds, type NodeId } from '../core/index.ts'
import type { MemberCore } from './member-core.ts'

type Core = Pick<
  MemberCore,
  'ports' | 'options' | 'engine' | 'status' | 'links' | 'faultModel' | 'effects' | 'syncTimes'
>

/**
 * Commands and read index requests are at least this far apart while others are in flight, so they are still batched.
 */
export const spacingMin: Milliseconds = 2

/** The share of the engine's `undecidedMax` that a single member aims to use. */
const utilization = 0.95
/** The commands of several members reach the leader unevenly, so each counts this many times. */
const margin = 1.25
/** Each decision moves the spacing by one part in this many towards its target. */
const smoothing = 16

/** While a quorum's disks are slow, this many commands are proposed during one sync. */
const commandsPerSlowSync = 8
/** A command is stuck once it has taken this many times as long as the links or the disks explain. */
const stuckFactor = 4

/** For `isTooLarge`: a command of up to `bytes` is always fine. So is any size, once `queued` commands are waiting. */
const small = { bytes: 64 * 1024, queued: 16 }

/**
 * In a Byzantine cluster, a member aims for this many commands in flight, and may exceed its window by only this many
 * bytes. A long queue on a link would delay other members' commands, for which the leader would be replaced.
 */
const byzantine = { commands: 16, extraBytes: 64 * 1024 }

/**
 * A load within these limits gains nothing from batching. Its commands wait at most `wait` for earlier ones, even if no
 * round trip explains their delay: the links take up to seconds to notice a longer route.
 */
const light = { operations: 32, bytes: 1024 * 1024, wait: 10 }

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

/** When a command was proposed, and what this member had in flight then, including that command. */
export interface Departure {
  readonly at: Milliseconds
  readonly commands: number
  readonly bytes: number
  /** The commit index at that time. */
  readonly decided: Index
}

/**
 * Paces commands between distant members. Waiting for a decision would add up to a round trip to each write, so
 * commands leave at short intervals instead, as long as the links and the engine keep up.
 *
 * `Proposals` asks it when the next command may be proposed (its departure), and reports each decision. From the
 * decisions it derives two limits: the time between commands, and the bytes in flight. Between nearby members, the
 * links report a round trip of 0, and commands mostly wait for a decision.
 */
export class Pipeline {
  private readonly core: Core
  private readonly outstanding: () => number
  /** The time between two commands. */
  private spacing = spacingMin
  /** The bytes that may be in flight. See `windowAfter`. */
  private windowBytes = 0

  /** `outstanding` returns the number of operations that are queued or in flight. */
  constructor(core: Core, outstanding: () => number) {
    this.core = core
    this.outstanding = outstanding
  }

  /**
   * Whether a command of this size would delay its operations, because each hop passes it on only once it has arrived
   * whole. Behind a long queue, they wait for the link anyway.
   */
  isTooLarge(bytes: number, queued: number): boolean {
    const { status, faultModel } = this.core
    if (bytes <= small.bytes || queued >= small.queued) return false
    if (faultModel.isByzantine || status.leader === undefined) return false

    // One round trip's departures must be able to fill the window.
    return bytes * this.roundTrips(status.leader) > this.windowBytes * this.spacing
  }

  /**
   * Returns when the next command may follow those in flight, or Infinity if it must wait for a decision. `isFull` says
   * that the queued operations already fill a command.
   */
  nextDeparture(
    leader: NodeId,
    oldest: Departure,
    newest: Departure,
    bytesInFlight: number,
    isFull: boolean,
  ): Milliseconds {
    const { options, ports, faultModel, status } = this.core
    const roundTrips = this.roundTrips(leader)
    // A round trip of 0 means that all members are near each other.
    if (roundTrips === 0) return this.nextDepartureNearby(oldest, newest, bytesInFlight)

    // A command is passed on only once it has arrived whole, so each of two hops holds one more.
    const extraBytes = faultModel.isByzantine ? byzantine.extraBytes : 2 * options.proposals.commandBytes
    if (bytesInFlight >= this.windowBytes + extraBytes) return Infinity

    // Something other than distance delays the oldest command, such as a slow disk. Larger batches help then.
    if (!isFull && ports.clock.now() - oldest.at > stuckFactor * roundTrips) return Infinity

    if (!faultModel.isByzantine) return newest.at + this.spacing
    // Every voter verifies signatures for every command, so they share the highest rate.
    return newest.at + Math.max(spacingMin * status.membership.voters.length, roundTrips / byzantine.commands)
  }

  /** Like `nextDeparture`, between nearby members. Only a light load is sent without waiting for a decision. */
  private nextDepartureNearby(oldest: Departure, newest: Departure, bytesInFlight: number): Milliseconds {
    const { faultModel, effects } = this.core
    const isLight = this.outstanding() <= light.operations && bytesInFlight < light.bytes
    // While this member's own disk is busy, the delay needs no other explanation.
    const isSyncing = effects.durable < effects.appended
    if (faultModel.isByzantine || !isLight || isSyncing) return Infinity

    return Math.max(oldest.at + light.wait, newest.at + spacingMin)
  }

  /**
   * Like `nextDeparture`, for a quorum with slow disks. A command that waited for a decision would just miss the next
   * sync, so that a write would take three syncs instead of one or two.
   */
  nextDepartureForSlowDisks(oldest: Departure, newest: Departure, bytesInFlight: number): Milliseconds {
    const { options, ports, faultModel, syncTimes } = this.core
    const syncTime = syncTimes.usualOfQuorum
    if (syncTime === 0 || faultModel.isByzantine) return Infinity

    const isStuck = ports.clock.now() - oldest.at > stuckFactor * syncTime
    const isFull = bytesInFlight >= options.proposals.undecided * options.proposals.commandBytes
    return isStuck || isFull ? Infinity : newest.at + syncTime / commandsPerSlowSync
  }

  /**
   * Returns the time that a command spends on the links. A Byzantine engine needs up to four message delays, among the
   * leader and the nearest quorum.
   */
  private roundTrips(leader: NodeId): Milliseconds {
    const { faultModel, status, links } = this.core
    if (!faultModel.isByzantine) return roundTripsVia(this.core, leader)

    const sorted = status.membership.voters.map((id) => links.roundTrip(id)).toSorted((a, b) => a - b)
    const toQuorum = sorted[faultModel.quorum(sorted.length) - 1] ?? 0
    const toLeader = links.roundTrip(status.leader ?? leader)
    return 2 * Math.max(toQuorum, toLeader)
  }

  /** Adjusts the window and the spacing, now that the command with this departure is decided. */
  decided(leader: NodeId, { at, commands, bytes, decided }: Departure, now: Milliseconds): void {
    const roundTrips = this.roundTrips(leader)
    if (roundTrips === 0) return

    const { engine, status, links } = this.core
    const took = now - at
    this.windowBytes = windowAfter(bytes, took, roundTrips)
    if (engine.undecidedMax === undefined || took <= 0) return

    // The members share the engine's limit. Each takes what the others leave, but at least an equal part. All three
    // numbers count the commands during the time that this one took.
    const timeAtLeader = Math.max(spacingMin, took - links.roundTrip(leader))
    const capacity = (utilization * engine.undecidedMax * took) / timeAtLeader
    const usedByOthers = Math.max(0, status.decided - decided - commands)
    const equalPart = capacity / margin / status.membership.voters.length
    const share = Math.max(capacity - margin * usedByOthers, equalPart)

    // Adjust gradually, or members that react to each other would oscillate.
    const targetSpacing = Math.max(spacingMin, Math.min(took / share, roundTrips))
    this.spacing += (targetSpacing - this.spacing) / smoothing
  }
}
