import { longestRoundTrip, type Index, type Milliseconds, type NodeId } from '../core/index.ts'
import type { MemberCore } from './member-core.ts'

type Core = Pick<
  MemberCore,
  'ports' | 'options' | 'engine' | 'status' | 'links' | 'faultModel' | 'effects' | 'syncTimes'
>

/**
 * While earlier requests are in flight, the next one waits at least this long, so that some batching still happens. It
 * applies both to commands and to the requests with which reads are confirmed.
 */
export const spacingMin: Milliseconds = 2

/** The engine accepts only `undecidedMax` undecided commands. A member that is alone aims to use this share of them. */
const utilization = 0.95
/** The commands of several members reach the leader in uneven bursts. To leave room, each counts this many times. */
const burstFactor = 1.25
/** Each decision moves the spacing by 1/16 of the distance to its target. */
const smoothing = 16

/** While a quorum's disks are slow, this many commands are proposed during one sync. */
const commandsPerSlowSync = 8
/** A command is stuck once it has taken this many times as long as the links or the disks explain. */
const stuckFactor = 4

/** A command of up to this size is never too large. */
const smallCommandBytes = 64 * 1024
/** Once this many commands' worth of operations are queued, no command is too large. */
const longQueueCommands = 16

// In a Byzantine cluster, the limits are lower. A long queue on a link would delay the commands of other members, and
// they would blame the leader and replace it.

/** In a Byzantine cluster, a member aims to have this many commands in flight. */
const byzantineCommandsInFlight = 16
/** In a Byzantine cluster, a member may exceed its window by only this much. */
const byzantineExtraBytes = 64 * 1024

/** A load within these limits is light, and gains nothing from batching. */
const lightLoad = { operations: 32, bytes: 1024 * 1024 }
/** Under a light load, a command waits at most this long for the decision of an earlier one. */
const lightLoadWaitMax: Milliseconds = 10

/**
 * Returns how many bytes may be in flight, given that `delivered` bytes have just arrived after a time of `took`.
 *
 * If they took only one round trip, they met no queue, and the window doubles. If they took longer, the result is twice
 * what the path delivers in one round trip.
 */
export function windowAfter(delivered: number, took: Milliseconds, roundTrip: Milliseconds): number {
  return 2 * delivered * Math.min(1, roundTrip / Math.max(took, 1))
}

/**
 * Estimates the time that a request spends on the links: to the leader and back, and to the farthest voter and back.
 */
export function roundTripsVia({ links, status }: Pick<Core, 'links' | 'status'>, leader: NodeId): Milliseconds {
  return links.roundTrip(leader) + longestRoundTrip(links, status.membership.voters)
}

/** The moment at which this member proposed a command. */
export interface Departure {
  readonly at: Milliseconds
  /** The number of this member's commands that were in flight, including this one. */
  readonly commands: number
  /** The total size of those commands. */
  readonly bytes: number
  /** The commit index at that time. */
  readonly decided: Index
}

/**
 * Decides when a member may propose its next command (a batch of writes) while earlier ones are still in flight.
 *
 * Between nearby members, the next command mostly waits for a decision, and collects more writes meanwhile. Between
 * distant members, that wait would add up to a round trip to each write. Commands then leave at short intervals
 * instead, as long as the links and the consensus engine keep up. The links report a round trip of 0 for a nearby
 * member.
 *
 * The caller asks for the `nextDeparture`, and reports each decision to `decided`. From the decisions, this class
 * learns two limits: the spacing, which is the time between two commands, and the window, which is the bytes in flight.
 */
export class Pipeline {
  private readonly core: Core
  private readonly outstanding: () => number
  private spacing: Milliseconds = spacingMin
  private windowBytes = 0

  /** `outstanding` returns the number of operations that are queued or in flight. */
  constructor(core: Core, outstanding: () => number) {
    this.core = core
    this.outstanding = outstanding
  }

  /**
   * Whether a command of this size should be split. Each hop passes a command on only once it has arrived whole, so a
   * large command delays its operations. `queued` is the number of commands that the waiting operations would fill. If
   * that is high, they wait for the link anyway, and splitting would not help.
   */
  isTooLarge(bytes: number, queued: number): boolean {
    const { status, faultModel } = this.core
    if (bytes <= smallCommandBytes || queued >= longQueueCommands) return false
    if (faultModel.isByzantine || status.leader === undefined) return false

    // During the time on the links, `linkTime / spacing` commands leave. A command is too large if that many of its
    // size would exceed the window. Both sides are multiplied by the spacing.
    return bytes * this.linkTime(status.leader) > this.windowBytes * this.spacing
  }

  /**
   * Returns when the next command may leave, or Infinity if it must wait for a decision. `oldest` and `newest` are
   * among the commands in flight. `isFull` says that the queued operations already fill a command.
   */
  nextDeparture(
    leader: NodeId,
    oldest: Departure,
    newest: Departure,
    bytesInFlight: number,
    isFull: boolean,
  ): Milliseconds {
    const { options, ports, faultModel, status } = this.core
    const linkTime = this.linkTime(leader)
    const areAllNearby = linkTime === 0
    if (areAllNearby) return this.nextDepartureNearby(oldest, newest, bytesInFlight)

    // A command makes two hops, to the leader and to the followers. Each hop must receive a whole command before it
    // passes that on, so each may hold one command beyond the window.
    const extraBytes = faultModel.isByzantine ? byzantineExtraBytes : 2 * options.proposals.commandBytes
    if (bytesInFlight >= this.windowBytes + extraBytes) return Infinity

    // If the oldest command is stuck, the cause is not distance but something like a slow disk. Larger batches help
    // then, so a batch that can still grow waits.
    if (!isFull && ports.clock.now() - oldest.at > stuckFactor * linkTime) return Infinity

    if (!faultModel.isByzantine) return newest.at + this.spacing

    // Every voter must verify the signatures of every command, so all voters together send at most one per
    // `spacingMin`.
    const spacingForSignatures = spacingMin * status.membership.voters.length
    return newest.at + Math.max(spacingForSignatures, linkTime / byzantineCommandsInFlight)
  }

  /**
   * Between nearby members, a command waits for a decision, with one exception. The route may just have become longer,
   * which the links take seconds to notice. A light load therefore waits only briefly for an unexplained delay.
   */
  private nextDepartureNearby(oldest: Departure, newest: Departure, bytesInFlight: number): Milliseconds {
    const { faultModel, effects } = this.core
    const isLight = this.outstanding() <= lightLoad.operations && bytesInFlight < lightLoad.bytes
    // If this member has records that are not synced yet, its own disk explains the delay.
    const isSyncing = effects.durable < effects.appended
    if (faultModel.isByzantine || !isLight || isSyncing) return Infinity

    return Math.max(oldest.at + lightLoadWaitMax, newest.at + spacingMin)
  }

  /**
   * Like `nextDeparture`, but considers slow disks instead of distance. If a command waited for a decision, it would
   * just miss the next sync, and its writes would take three syncs instead of one or two. So several commands leave per
   * sync.
   */
  nextDepartureForSlowDisks(oldest: Departure, newest: Departure, bytesInFlight: number): Milliseconds {
    const { options, ports, faultModel, syncTimes } = this.core
    const syncTime = syncTimes.usualOfQuorum
    const areDisksFast = syncTime === 0
    if (areDisksFast || faultModel.isByzantine) return Infinity

    const isStuck = ports.clock.now() - oldest.at > stuckFactor * syncTime
    const isAtByteLimit = bytesInFlight >= options.proposals.undecided * options.proposals.commandBytes
    return isStuck || isAtByteLimit ? Infinity : newest.at + syncTime / commandsPerSlowSync
  }

  /** Returns the time that a command spends on the links, from its proposal to its decision. */
  private linkTime(leader: NodeId): Milliseconds {
    const { faultModel, status, links } = this.core
    if (!faultModel.isByzantine) return roundTripsVia(this.core, leader)

    // A Byzantine engine needs up to four message delays, or two round trips, among its leader and the nearest quorum.
    const nearestFirst = status.membership.voters.map((id) => links.roundTrip(id)).toSorted((a, b) => a - b)
    const toQuorum = nearestFirst[faultModel.quorum(nearestFirst.length) - 1] ?? 0
    // Here the caller names this member as `leader`, because it proposes to its own engine. The status has the real
    // one.
    const toLeader = links.roundTrip(status.leader ?? leader)
    return 2 * Math.max(toQuorum, toLeader)
  }

  /** Called when a command is decided, with its departure. Adjusts the window and the spacing. */
  decided(leader: NodeId, { at, commands, bytes, decided }: Departure, now: Milliseconds): void {
    const linkTime = this.linkTime(leader)
    if (linkTime === 0) return

    const { engine, status, links } = this.core
    const latency = now - at
    this.windowBytes = windowAfter(bytes, latency, linkTime)
    if (engine.undecidedMax === undefined || latency <= 0) return

    // How many commands could the leader have decided while this one was in flight? It has room for `undecidedMax` at
    // once, and each occupies its place for `timeAtLeader`.
    const timeAtLeader = Math.max(spacingMin, latency - links.roundTrip(leader))
    const capacity = (utilization * engine.undecidedMax * latency) / timeAtLeader

    // This member may use the capacity that the others have left, and is always entitled to an equal part.
    const decidedMeanwhile = status.decided - decided
    const usedByOthers = Math.max(0, decidedMeanwhile - commands)
    const equalPart = capacity / burstFactor / status.membership.voters.length
    const ownShare = Math.max(capacity - burstFactor * usedByOthers, equalPart)

    // Spread that many commands over one latency. Adjust gradually, or members that react to each other would
    // oscillate.
    const targetSpacing = Math.max(spacingMin, Math.min(latency / ownShare, linkTime))
    this.spacing += (targetSpacing - this.spacing) / smoothing
  }
}
