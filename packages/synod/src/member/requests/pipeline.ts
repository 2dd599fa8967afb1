import { longestRoundTrip, type Index, type Milliseconds, type NodeId } from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'

type Core = Pick<
  MemberCore,
  'ports' | 'options' | 'engine' | 'status' | 'links' | 'faultModel' | 'effects' | 'syncTimes'
>

/**
 * While earlier requests are in flight, the next one waits at least this long, so that some batching still happens. It
 * applies both to batches and to the requests with which reads are confirmed.
 */
export const spacingMin: Milliseconds = 2

/** A leader's engine accepts a limited number of undecided batches. The members aim to use this share of the limit. */
const utilization = 0.95
/**
 * The batches of several members reach the leader in uneven bursts. To leave room for those bursts, a member counts
 * each batch of the other members this many times.
 */
const burstFactor = 1.25
/** Each decision moves the time between two batches by 1/16 of the distance to its target. */
const smoothing = 16

/** While a quorum's disks are slow, this many batches are proposed during one sync. */
const batchesPerSlowSync = 8
/** A batch is stuck once it has taken this many times as long as the links or the disks explain. */
const stuckFactor = 4

/** A batch of up to this size is never too large. */
const smallBatchBytes = 64 * 1024
/** Once this many batches' worth of operations are queued, no batch is too large. */
const longQueueBatches = 16

// In a Byzantine cluster, the limits are lower. A long queue on a link would delay the batches of other members, and
// they would blame the leader and replace it.

/** In a Byzantine cluster, a member aims to have this many batches in flight. */
const byzantineBatchesInFlight = 16
/** In a Byzantine cluster, a member's bytes in flight may exceed what the links can carry by only this much. */
const byzantineExtraBytes = 64 * 1024

/** A load within these limits is light, and gains nothing from batching. */
const lightLoad = { operations: 32, bytes: 1024 * 1024 }
/** Under a light load, a batch waits at most this long for the decision of an earlier one. */
const lightLoadWaitMax: Milliseconds = 10

/**
 * Returns the _window_, which is how much may be in flight on a path. It is estimated from the last transfer, in which
 * the amount `delivered` was in flight, and needed the time `took`.
 *
 * The result is twice what the path delivers in one round trip. For example, with a round trip of 50 ms:
 *
 * - If 1 MB took 50 ms, it met no queue. The window doubles to 2 MB.
 * - If 1 MB took 200 ms, the path delivers 0.25 MB per round trip. The window is 0.5 MB.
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

/** The moment at which this member proposed a batch. */
export interface Departure {
  readonly at: Milliseconds
  /** The number of this member's batches that were in flight, including this one. */
  readonly batches: number
  /** The total size of those batches. */
  readonly bytes: number
  /** The commit index at that time. */
  readonly commitIndex: Index
}

/**
 * Decides when a member may propose its next batch while earlier ones are still in flight.
 *
 * Between nearby members, the next batch mostly waits for a decision, and collects more writes meanwhile. Between
 * distant members, that wait would add up to a round trip to each write. Batches then leave at short intervals instead,
 * as long as the links and the consensus engine keep up. The links report a round trip of 0 for a nearby member.
 *
 * A batch's _departure_ is the moment at which it is proposed. The caller asks for the `nextDeparture`, and reports
 * each decision to `batchDecided`. From the decisions, this class learns two limits:
 *
 * - The _spacing_ is the time between two batches. It keeps the leader's engine from being overloaded.
 * - The _window_ is the number of bytes in flight. It keeps queues from building up on the links.
 *
 * A batch's `receiver` is the member that it is handed to. That is the leader, except in a Byzantine cluster, where
 * each member hands its batches to its own engine.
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
   * Whether a batch of this size should be split. Each hop passes a batch on only once it has arrived whole, so a large
   * batch delays its operations. `queued` is the number of batches that the waiting operations would fill. If that is
   * high, they wait for the link anyway, and splitting would not help.
   */
  isTooLarge(bytes: number, queued: number): boolean {
    const { status, faultModel } = this.core
    if (bytes <= smallBatchBytes || queued >= longQueueBatches) return false
    if (faultModel.isByzantine || status.leader === undefined) return false

    // `linkTime / spacing` batches are on the links at once, and share the window. For example, if a batch spends 100
    // ms on the links and one leaves every 10 ms, each may have a tenth of it. The comparison below is `bytes >
    // windowBytes / (linkTime / spacing)`, without the divisions.
    return bytes * this.linkTime(status.leader) > this.windowBytes * this.spacing
  }

  /**
   * Returns when the next batch may leave, or Infinity if it must wait for a decision. `oldest` and `newest` are the
   * first and the last of the batches in flight. `isFull` says that the queued operations already fill a batch.
   */
  nextDeparture(
    receiver: NodeId,
    oldest: Departure,
    newest: Departure,
    bytesInFlight: number,
    isFull: boolean,
  ): Milliseconds {
    const { options, ports, faultModel, status } = this.core
    const linkTime = this.linkTime(receiver)
    const areAllNearby = linkTime === 0
    if (areAllNearby) return this.nextDepartureNearby(oldest, newest, bytesInFlight)

    // A batch makes two hops, to the leader and to the followers. Each hop must receive a whole batch before it passes
    // that on, so each may hold one batch beyond the window.
    const extraBytes = faultModel.isByzantine ? byzantineExtraBytes : 2 * options.proposals.commandBytes
    if (bytesInFlight >= this.windowBytes + extraBytes) return Infinity

    // If the oldest batch is stuck, the cause is not distance but something like a slow disk. Larger batches help then,
    // so a batch that can still grow waits.
    if (!isFull && ports.clock.now() - oldest.at > stuckFactor * linkTime) return Infinity

    if (!faultModel.isByzantine) return newest.at + this.spacing

    // Every voter must verify the signatures of every batch, so all voters together send at most one per `spacingMin`.
    const spacingForSignatures = spacingMin * status.membership.voters.length
    return newest.at + Math.max(spacingForSignatures, linkTime / byzantineBatchesInFlight)
  }

  /**
   * Between nearby members, a batch normally waits for a decision. But the members may no longer be nearby: if the
   * route has just become longer, the links take seconds to notice. A light load gains nothing from waiting, so its
   * next batch leaves anyway once the oldest has taken `lightLoadWaitMax`.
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
   * Like `nextDeparture`, but considers slow disks instead of distance.
   *
   * A decision comes when a sync ends, so a batch that waited for it would just miss the start of the next sync. Its
   * writes would then take three syncs: the one before the decision, the missed one, and their own. To make that one or
   * two, several batches leave during each sync.
   */
  nextDepartureForSlowDisks(oldest: Departure, newest: Departure, bytesInFlight: number): Milliseconds {
    const { options, ports, faultModel, syncTimes } = this.core
    const syncTime = syncTimes.usualOfQuorum
    const areDisksFast = syncTime === 0
    if (areDisksFast || faultModel.isByzantine) return Infinity

    const isStuck = ports.clock.now() - oldest.at > stuckFactor * syncTime
    // The options allow `undecided` batches in flight, of `commandBytes` each. More may leave here, but no more bytes.
    const isAtByteLimit = bytesInFlight >= options.proposals.undecided * options.proposals.commandBytes
    return isStuck || isAtByteLimit ? Infinity : newest.at + syncTime / batchesPerSlowSync
  }

  /** Returns the time that a batch spends on the links, from its proposal to its decision. */
  private linkTime(receiver: NodeId): Milliseconds {
    const { faultModel, status, links } = this.core
    if (!faultModel.isByzantine) return roundTripsVia(this.core, receiver)

    // A Byzantine engine needs up to four message delays, or two round trips, among its leader and the nearest quorum.
    const nearestFirst = status.membership.voters.map((id) => links.roundTrip(id)).toSorted((a, b) => a - b)
    const toQuorum = nearestFirst[faultModel.quorum(nearestFirst.length) - 1] ?? 0
    // The receiver is this member itself. It stands in for the leader only while no leader is known.
    const toLeader = links.roundTrip(status.leader ?? receiver)
    return 2 * Math.max(toQuorum, toLeader)
  }

  /**
   * Called when the leader's engine has refused one of this member's batches. Widens the spacing to an equal part of
   * the engine's limit at once. Decisions alone would not lead there: while a refused member pauses, the others see
   * free capacity, and speed up until they are refused in turn.
   */
  batchRefused(receiver: NodeId): void {
    const { engine, status } = this.core
    if (engine.undecidedMax === undefined) return

    const equalPart = (utilization * engine.undecidedMax) / burstFactor / status.membership.voters.length
    const equalSpacing = this.linkTime(receiver) / Math.max(1, equalPart)
    this.spacing = Math.max(this.spacing, equalSpacing)
  }

  /** Called when one of this member's batches is decided. Adjusts the window and the spacing. */
  batchDecided(receiver: NodeId, departure: Departure, now: Milliseconds): void {
    const linkTime = this.linkTime(receiver)
    const areAllNearby = linkTime === 0
    if (areAllNearby) return

    const { engine, status, links } = this.core
    const latency = now - departure.at
    this.windowBytes = windowAfter(departure.bytes, latency, linkTime)

    // The spacing keeps the engine within `undecidedMax`, its limit on undecided batches. Not every engine has one.
    if (engine.undecidedMax === undefined || latency <= 0) return

    // The example below has three voters, an `undecidedMax` of 32, and a latency of 200 ms.
    //
    // Step 1: how many batches could the leader have decided while this one was in flight? If the way to the leader and
    // back takes 100 ms, each batch is undecided there for the other 100 ms. Each of the 32 places is then used twice
    // in 200 ms, so the capacity is 0.95 * 32 * 2, or about 60.
    const timeAtLeader = Math.max(spacingMin, latency - links.roundTrip(receiver))
    const capacity = (utilization * engine.undecidedMax * latency) / timeAtLeader

    // Step 2: how many of those may be this member's? If the others have used 16, they count as 20, which leaves 40.
    // However many they use, this member gets at least an equal part, which is 60 / 1.25 / 3 = 16.
    const decidedMeanwhile = status.decided - departure.commitIndex
    const usedByOthers = Math.max(0, decidedMeanwhile - departure.batches)
    const equalPart = capacity / burstFactor / status.membership.voters.length
    const ownShare = Math.max(capacity - burstFactor * usedByOthers, equalPart)

    // Step 3: spread them evenly over the latency. For 40 batches in 200 ms, the target spacing is 5 ms. The spacing
    // changes only gradually, because members that react to each other at once would oscillate.
    const targetSpacing = Math.max(spacingMin, Math.min(latency / ownShare, linkTime))
    this.spacing += (targetSpacing - this.spacing) / smoothing
  }
}
