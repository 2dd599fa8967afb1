import {
  assert,
  isByzantineEngine,
  present,
  Rejected,
  Unknown,
  type Command,
  type Failure,
  type Milliseconds,
  type NodeId,
  type Term,
} from '../../core/index.ts'
import { Admission } from './admission.ts'
import { FlightWindow, type Flight } from './flight-window.ts'
import { ForwardedBatches } from './forwarded-batches.ts'
import type { MemberCore } from '../base/member-core.ts'
import type { BatchTimings } from '../base/member-parts.ts'
import { lengthBytes } from './operation-queue.ts'
import type { ProposalLimits } from '../base/options.ts'
import type { PeerMessage } from '../base/peer-messages.ts'
import { Pipeline, roundTripsVia, type Departure } from './pipeline.ts'
import { ProposalQueue, type Draft } from './proposal-queue.ts'
import type { RequestTracker } from './requests.ts'

type Core<Context> = Pick<
  MemberCore<Context>,
  | 'ports'
  | 'options'
  | 'engine'
  | 'status'
  | 'fail'
  | 'faultModel'
  | 'timers'
  | 'sequences'
  | 'counters'
  | 'links'
  | 'effects'
  | 'syncTimes'
  | 'transmit'
  | 'hooks'
  | 'applyTime'
  | 'silence'
>

/** Every engine can replicate an operation of this size. */
export const defaultOperationBytes: number = 14 * 1024 * 1024

/** A large batch takes long to arrive and to be stored, so its resend waits one retry interval per this many bytes. */
const bytesPerRetry = 4 * 1024 * 1024

/** A Byzantine engine decides a batch in this many steps, each with a message delay and a sync. */
const byzantinePhases = 3

/** With a Byzantine engine, a batch times out one millisecond later for this many of its bytes. */
const byzantineBytesPerMs = 625

/** During congestion, the bytes in flight are split into this many times as many batches as usual. */
const congestedSplit = 3

/** A batch that was proposed or forwarded, and is not decided yet. */
interface Pending<Context> {
  /**
   * The batch's operations (`bytes`) and their callers (`contexts`). Undefined once those were answered, or put back in
   * the queue.
   */
  draft: Draft<Context> | undefined
  readonly command: Command
  /** The term whose leader is to propose the batch. */
  readonly term: Term
  /** The member that the batch was handed to: the leader, or in a Byzantine cluster this member itself. */
  readonly receiver: NodeId
  /** What `Pipeline` needs to know about the moment of the proposal, once the batch is decided. */
  readonly departure: Departure
  /** What `FlightWindow` needs to know about the same moment, once the batch is applied. */
  readonly flight: Flight
  /** When the batch was last sent to the leader. */
  forwardedAt: Milliseconds
  /** Whether the leader has confirmed that it proposed the batch. */
  isTaken: boolean
}

/** A summary of the pending batches that are _in flight_, which means that they can be expected to be decided. */
interface InFlight<Context> {
  batches: number
  operations: number
  bytes: number
  oldest: Pending<Context> | undefined
  newest: Pending<Context> | undefined
}

/** The time from the leader's refusal of a batch until all other pending batches are decided or refused too. */
interface Drain {
  /** The term of the refusal. A drain ends with that term. */
  readonly term: Term
  /** The value of `lowest` that this member was sending with its batches when the refusal arrived. */
  readonly lowest: number
}

/**
 * Takes the writes of this member's clients through consensus, and tracks each until it is decided or known to be lost.
 *
 * 1. `submit` queues an operation, which is one write. Its `Context` identifies the client that waits for it.
 * 2. At the end of the tick, `flush` groups the queued operations into a batch, which becomes one log entry. A leader
 *    gives the batch to its consensus engine. A follower forwards it to the leader.
 * 3. When the batch is decided, the apply loop calls `decided` to learn which clients wait for it.
 *
 * A batch is bound to one term: the leader of that term proposes it in that term or never. Once an entry of a later
 * term is decided, a batch that is still undecided is lost for good, and its operations can safely go into a new batch.
 * So no write is applied twice, and no client waits for a lost one.
 *
 * A Byzantine cluster has no such guarantee, because a faulty member can keep a signed batch, and any later leader can
 * propose it. There, the engine retries a batch until it is decided. The batch is lost only if a later batch of this
 * member is decided first.
 *
 * An overloaded leader may refuse a forwarded batch. It then refuses the later ones too, and this member _drains_: it
 * sends no new batch until none is pending. By then all refused operations are back in the queue, in their old order.
 *
 * Flow control decides when the next batch may leave. A member normally has at most `limits.undecided` batches in
 * flight, by default two. Writes that arrive meanwhile collect in the queue, and are proposed together after a
 * decision. Two independent parts adjust that:
 *
 * - `Pipeline` lets further batches go early. With distant members or slow disks, waiting for a decision would take too
 *   long.
 * - `FlightWindow` limits the bytes in flight, so that an overloaded cluster does not build up long queues.
 */
export class Proposals<Context> implements RequestTracker {
  private readonly core: Core<Context>
  readonly limits: ProposalLimits
  /** The timings of this member's last decided batch. The object is reused. */
  readonly timings: BatchTimings = { opened: 0, proposed: 0, decided: 0, operations: 0, bytes: 0 }
  /** The operations that are not in a batch yet. */
  private readonly queue: ProposalQueue<Context>
  /** The undecided batches by sequence number, in the order in which they were proposed. */
  private readonly pending = new Map<number, Pending<Context>>()
  /** Decides when a batch may leave while earlier ones are still undecided. */
  private readonly pipeline: Pipeline
  /** Passes batches to the engine, and shares an overloaded engine fairly among the members. */
  private readonly admission: Admission
  /** On the leader: handles the batches of other members. */
  private readonly forwardedBatches: ForwardedBatches
  /** Limits how many bytes may be in flight. That limit is called the window. */
  private readonly window = new FlightWindow()
  private readonly syncTime: () => Milliseconds
  /** The number and total size of the operations in `pending` that still wait for a response. */
  private readonly pendingOperations = { count: 0, bytes: 0 }
  /** The batch that the state machine is applying, if it is this member's. Set by `decided`, for `applied`. */
  private applying: Pending<Context> | undefined
  /** Set by `proposeNothing`, until a batch has been proposed. */
  private wantsEmptyBatch = false
  /**
   * After a refusal, nothing is proposed before this time. The refusing member may need a moment to learn who leads.
   */
  private pausedUntil: Milliseconds = 0
  /** The latest drain, until the next batch is proposed. */
  private drain: Drain | undefined

  /** `syncTime` returns how long this member's recent syncs took. */
  constructor(core: Core<Context>, syncTime: () => Milliseconds) {
    this.core = core
    this.syncTime = syncTime
    this.limits = core.options.proposals
    this.pipeline = new Pipeline(core, () => this.outstanding)
    this.admission = new Admission(core)
    this.forwardedBatches = new ForwardedBatches(core, this.admission)
    // The pipeline tells the queue to end a batch early if it would take too long on the links.
    this.queue = new ProposalQueue(core, (bytes, buckets) => this.pipeline.isTooLarge(bytes, buckets))
  }

  /** Number of operations that wait for a response. */
  get outstanding(): number {
    return this.queue.count + this.pendingOperations.count
  }

  /** Whether this client operation is in no batch yet. If its caller gives up now, it will never be applied. */
  isQueued(context: Context): boolean {
    return this.queue.includes(context)
  }

  /** Queues a copy of the operation. If it cannot, it returns a rejection, which the caller must deliver later. */
  submit(operation: Uint8Array, context: Context): Rejected | undefined {
    const operationBytesMax = this.limits.operationBytes ?? defaultOperationBytes
    if (operation.length > operationBytesMax) {
      const message = `the operation has ${operation.length} bytes, but the limit is ${operationBytesMax}: split it into smaller ones`
      return new Rejected(message, { code: 'too-large' })
    }

    const isQueued = this.queue.push(operation, context, this.core.ports.clock.now(), this.pendingOperations)
    if (isQueued) return undefined

    this.core.counters.proposalsShed++
    return new Rejected('too many operations are in flight: try again later', { code: 'overloaded' })
  }

  // Proposing

  /** Called at the end of each tick. Proposes or forwards as many batches as the limits allow. */
  flush(): void {
    if (this.queue.count === 0 && !this.wantsEmptyBatch) return

    let mayContinue = true
    while (mayContinue) mayContinue = this.proposeNext()

    // While it built the batches, the queue may have dropped operations whose responses would come too late.
    this.queue.rejectDropped(this.core.ports.clock.now())
  }

  /** Proposes or forwards one batch, if the limits allow it. Returns true if another may follow at once. */
  private proposeNext(): boolean {
    const { options, status, faultModel, ports, applyTime } = this.core
    const { leading, term } = status
    // In a Byzantine cluster, every member gives its batches to its own engine, which passes them on.
    const receiver = faultModel.isByzantine ? options.self : status.leader
    const isProposedHere = leading || faultModel.isByzantine
    if (receiver === undefined) return false

    const isDraining = this.drain?.term === term && this.pending.size > 0
    if (isDraining) return false
    this.drain = undefined

    // Step 1: check that a batch may leave now, and choose its size.
    const inFlight = this.summarizeInFlight(term)
    const now = ports.clock.now()
    const windowBytes = this.window.size(now, this.unavoidableLatency(receiver), this.queue.meanOperationBytes)
    const batchBytes = Math.min(this.limits.commandBytes, windowBytes / this.batchesPerWindow(now))

    // However small the window is, it has room for `limits.undecided` batches.
    const isWindowFull = inFlight.batches >= this.limits.undecided && inFlight.bytes >= windowBytes
    if (isWindowFull || !this.mayProposeAnother(inFlight, batchBytes, now)) return false

    if (now < this.pausedUntil) {
      this.wakeAfter(this.pausedUntil - now)
      return false
    }

    // Step 2: build the batch. If it is for this member's own engine, the engine may refuse it on the spot.
    const draft = this.queue.take(now, batchBytes)
    if (draft.contexts.length === 0 && !this.wantsEmptyBatch) return false

    const command = this.createCommand(draft.bytes)
    if (isProposedHere && !this.admission.propose(command)) {
      this.queue.putBack(draft)
      this.pipeline.batchRefused(receiver)
      this.pause()
      return false
    }
    this.wantsEmptyBatch = false

    // Step 3: remember the batch until it is decided, and send it to the leader if that is another member.
    const bytes = inFlight.bytes + draft.bytes.length
    const departure = { at: now, batches: inFlight.batches + 1, bytes, commitIndex: status.decided }
    const isMinimal = inFlight.operations + countSubmitted({ draft }) <= this.limits.undecided
    const flight = this.window.depart(now, bytes, isMinimal, applyTime.total)
    const pending = { draft, command, term, receiver, departure, flight, forwardedAt: now, isTaken: false }
    assert(!this.pending.has(command.sequence), 'no batch is proposed twice')
    this.pending.set(command.sequence, pending)
    this.pendingOperations.count += draft.contexts.length
    this.pendingOperations.bytes += operationBytesOf(draft)

    if (!isProposedHere) this.forward(pending)
    return this.queue.count > 0
  }

  /**
   * Returns into how many batches the window is split.
   *
   * A batch occupies only one link or disk at a time. When congestion has made the window small, it is split into more
   * batches, to keep all of them busy. For a Byzantine engine, which takes large batches one by one, it is not split at
   * all.
   */
  private batchesPerWindow(now: Milliseconds): number {
    if (this.core.faultModel.isByzantine) return 1
    return this.window.isCongested(now) ? congestedSplit * this.limits.undecided : this.limits.undecided
  }

  /** The latency that the disks and the links explain. */
  private unavoidableLatency(receiver: NodeId): Milliseconds {
    const phases = this.core.faultModel.isByzantine ? byzantinePhases : 1
    const syncTime = Math.max(this.syncTime(), this.core.syncTimes.usualOfQuorum)
    return phases * (syncTime + roundTripsVia(this.core, receiver))
  }

  /** Batches of earlier terms are left out, except in a Byzantine cluster, where a batch is not bound to a term. */
  private summarizeInFlight(term: Term): InFlight<Context> {
    const inFlight: InFlight<Context> = { batches: 0, operations: 0, bytes: 0, oldest: undefined, newest: undefined }
    for (const pending of this.pending.values()) {
      if (pending.term !== term && !this.core.faultModel.isByzantine) continue
      inFlight.batches++
      inFlight.operations += countSubmitted(pending)
      inFlight.bytes += pending.command.bytes.length
      inFlight.oldest ??= pending
      inFlight.newest = pending
    }
    return inFlight
  }

  /**
   * Whether another batch may be proposed now, given those that are still undecided. The caller has already checked the
   * bytes in flight. This checks the number of batches, and whether the next one should wait to grow. If the batch may
   * leave at a known later time, a timer is set for then.
   */
  private mayProposeAnother(inFlight: InFlight<Context>, batchBytes: number, now: Milliseconds): boolean {
    const { batches, bytes, oldest, newest } = inFlight
    const { engine, faultModel, status } = this.core
    // A Byzantine engine takes one batch at a time, unless it says that it can "pipeline" the next behind it.
    if (isByzantineEngine(engine) && engine.canPipeline?.(this.queue.nextBytes) !== true) return batches === 0

    // Nothing is in flight.
    if (oldest === undefined || newest === undefined) return true

    // Each batch costs every member a sync and two messages, so small ones are wasteful. If the newest batch in flight
    // has 50 operations and only 10 are queued, those wait for its decision. They may leave sooner if the queue grows
    // to 50, or fills a batch.
    const isBatchFull = this.queue.exceeds(batchBytes)
    const shouldGrow = !isBatchFull && this.queue.count < countSubmitted(newest)

    // A follower's batch crosses one more link than the leader's. To keep that link busy too, it takes one more batch.
    const fullBatchesMax = this.batchesPerWindow(now) + (status.leading ? 0 : 1)
    const batchesMax = isBatchFull ? fullBatchesMax : this.limits.undecided
    if (!faultModel.isByzantine && batches < batchesMax && !shouldGrow) return true

    // The batch would now wait for a decision. If distance or slow disks make that wait long, the pipeline names an
    // earlier time to leave. Otherwise it returns Infinity.
    const { pipeline } = this
    const timeForLinks = pipeline.nextDeparture(newest.receiver, oldest.departure, newest.departure, bytes, isBatchFull)
    const timeForDisks = pipeline.nextDepartureForSlowDisks(oldest.departure, newest.departure, bytes)
    const departureTime = Math.min(timeForLinks, timeForDisks)
    if (departureTime === Infinity) return false

    const wait = departureTime - now
    if (wait > 0) this.core.timers.ensureWithin('departure', wait)
    return wait <= 0
  }

  /**
   * Makes the next `flush` propose an empty batch, unless real ones are queued or in flight. This makes the log grow
   * even in an idle cluster. A member needs that to find out where the log ends, or to finish repairing its own copy.
   */
  proposeNothing(): void {
    if (this.queue.count === 0 && this.pending.size === 0) this.wantsEmptyBatch = true
  }

  private createCommand(bytes: Uint8Array): Command {
    const command = {
      origin: this.core.options.self,
      sequence: this.core.sequences.take(),
      checksum: this.core.ports.checksum(bytes),
      bytes,
    }
    return Object.freeze(command)
  }

  // Forwarding

  private forward(pending: Pending<Context>): void {
    // The leader may forget what it has done with all batches below `lowest`. During a drain, it must remember its
    // refusal, or it would take a later batch that is resent now because the link has lost it.
    const lowest = this.drain?.lowest ?? this.numberBelowPending()
    assert(lowest < pending.command.sequence, 'batches are pending in the order of their sequence numbers')

    this.core.transmit(pending.receiver, { type: 'forward', term: pending.term, lowest, command: pending.command })
  }

  /** Not the oldest pending number itself: a leader of 0.5.0 would then not keep the batches in order. */
  private numberBelowPending(): number {
    const oldest = present(this.pending.keys().next().value, 'a batch is pending')
    return oldest - 1
  }

  /** Resends a batch if its decision is overdue, because the link may have lost the batch or the response. */
  private resendIfOverdue(pending: Pending<Context>, now: Milliseconds): void {
    const { options, links, timers } = this.core
    const intervals = Math.max(1, Math.floor(pending.command.bytes.length / bytesPerRetry))
    const dueAt = pending.forwardedAt + intervals * options.retry + roundTripsVia(this.core, pending.receiver)
    if (dueAt > now) {
      timers.ensureWithin('repeat', dueAt - now)
      return
    }

    // If the link's oldest message is about as old as this batch, or older, the batch is probably still queued on the
    // link and not lost.
    const sinceForwarded = now - pending.forwardedAt
    if (links.backlog(pending.receiver) > sinceForwarded - options.retry / 2) return

    pending.forwardedAt = now
    this.forward(pending)
  }

  /** The leader has proposed this batch, so it is never resent, however long its decision takes. */
  handleTaken(from: NodeId, { term, sequence }: Extract<PeerMessage<never>, { type: 'taken' }>): void {
    const pending = this.pending.get(sequence)
    if (pending?.term === term && pending.receiver === from) pending.isTaken = true
  }

  /** On the leader: handles another member's batch. `hasSpace` says whether the disks have room for another entry. */
  handleForward(
    from: NodeId,
    { term, lowest, command }: Extract<PeerMessage<never>, { type: 'forward' }>,
    hasSpace: boolean,
  ): void {
    this.forwardedBatches.handle(from, term, lowest, command, hasSpace)
  }

  /** Handles the leader's report that it did not propose this member's batch, and never will. */
  handleRefusal(from: NodeId, { term, sequence, reason }: Extract<PeerMessage<never>, { type: 'refused' }>): void {
    const pending = this.pending.get(sequence)
    if (pending === undefined || pending.term !== term || pending.receiver !== from) return

    const beginsDrain = reason === 'overloaded' && term === this.core.status.term && this.drain?.term !== term
    if (beginsDrain) this.drain = { term, lowest: this.numberBelowPending() }

    this.pending.delete(sequence)
    if (reason === 'no-space') {
      // A member that is repairing its log keeps calling `proposeNothing`. Without a pause, it would send the next
      // empty batch at once, and be refused again.
      if (countSubmitted(pending) === 0) this.pause()
      this.fail(pending, new Rejected('the leader has no space left on its disk', { code: 'no-space' }))
    } else {
      this.requeue(pending)
      this.pipeline.batchRefused(from)
      this.pause()
    }
  }

  /**
   * A leader refuses batches while it hands over. With the option `fastFailover`, which is on by default, the pause
   * after such a refusal ends as soon as the successor is known.
   */
  leaderChanged(): void {
    if (this.core.options.fastFailover === true) this.pausedUntil = 0
  }

  private pause(): void {
    this.pausedUntil = this.core.ports.clock.now() + this.limits.pause
    this.wakeAfter(this.limits.pause)
  }

  /** Makes `flush` run again within `delay`. It uses the retry timer: the member flushes after every timer. */
  private wakeAfter(delay: Milliseconds): void {
    this.core.timers.ensureWithin('repeat', delay)
  }

  // Outcomes

  /**
   * Called when one of this member's batches is decided. Returns the contexts of the clients that wait for it, or
   * undefined if none does: they may have timed out, or the batch may date from before a restart.
   */
  decided(command: Command): readonly Context[] | undefined {
    assert(command.origin === this.core.options.self, 'only this member’s own batches are pending here')
    assert(this.applying === undefined, 'a batch is reported as applied before the next one is decided')

    const pending = this.pending.get(command.sequence)
    if (pending === undefined) return undefined

    assert(pending.command.checksum === command.checksum, 'a sequence number is never reused for another batch')
    this.pending.delete(command.sequence)

    // In a Byzantine cluster, this member's earlier batches that are still undecided are now lost.
    if (this.core.faultModel.isByzantine) this.requeueLost((other) => other.command.sequence < command.sequence)

    const now = this.core.ports.clock.now()
    const draft = this.detachDraft(pending)
    assert(this.pending.size > 0 || this.pendingOperations.count === 0, 'an operation in flight has a pending batch')

    this.pipeline.batchDecided(pending.receiver, pending.departure, now)
    if (draft === undefined || draft.contexts.length === 0) return undefined

    this.applying = pending
    this.recordTimings(draft, pending.departure, now)
    this.queue.decided(draft, pending.departure.at, now)
    return draft.contexts
  }

  private recordTimings(draft: Draft<Context>, departure: Departure, now: Milliseconds): void {
    const { timings } = this
    const { arrivals, internalStart, clientStart } = draft
    // The oldest operation is the first of either the internal section or the clients' section.
    timings.opened = Math.min(arrivals[internalStart.index] ?? now, arrivals[clientStart.index] ?? now)
    timings.proposed = departure.at
    timings.decided = now
    timings.operations = draft.contexts.length
    timings.bytes = operationBytesOf(draft)
  }

  /** Called when the state machine has applied a batch of any member, which took `duration`. Updates flow control. */
  applied(batchBytes: number, duration: Milliseconds): void {
    const { ports, status, applyTime } = this.core
    const pending = this.applying
    this.applying = undefined
    this.window.applied(batchBytes)

    // Only this member's own batches have a known latency. If the term has changed since the proposal, that latency
    // includes an election, and says nothing about the load.
    if (pending === undefined || pending.term !== status.term) return

    // Two parts learn from this batch's latency:
    // - `shedding`, which under overload drops the queued operations that would be answered too late.
    // - The window, which grows or shrinks when it is told that the batch's flight has ended (`landed`).
    const now = ports.clock.now()
    const { shedding } = this.queue
    const unavoidable = this.unavoidableLatency(pending.receiver)
    this.window.measureCost(this.timings.operations, duration)
    shedding.measured(now - pending.departure.at)
    this.window.landed(pending.flight, now, applyTime.total, unavoidable, shedding.timeoutToMeet(now))
  }

  /** Called when an entry of `term` is decided. The undecided batches of earlier terms are now lost. */
  termDecided(term: Term): void {
    if (this.core.faultModel.isByzantine) return
    this.requeueLost((pending) => pending.term < term)
  }

  /** Puts the operations of lost batches back in the queue, so that they go into new batches. */
  private requeueLost(isLost: (pending: Pending<Context>) => boolean): void {
    for (const pending of this.pending.values()) {
      if (!isLost(pending)) continue
      this.pending.delete(pending.command.sequence)
      this.requeue(pending)
    }
  }

  private requeue(lost: Pending<Context>): void {
    assert(!this.pending.has(lost.command.sequence), 'operations are queued again only once their batch is given up')

    const draft = this.detachDraft(lost)
    if (draft !== undefined) this.queue.putBack(draft)
  }

  /** Called when a snapshot has replaced the state. This member cannot tell which batches in flight it includes. */
  stateReplaced(): void {
    for (const pending of this.pending.values()) {
      this.fail(
        pending,
        new Unknown('a snapshot was installed before the response arrived: the operation may have been applied', {
          code: 'timeout',
        }),
      )
    }
    this.pending.clear()
  }

  /**
   * Called by the retry timer. Resends batches that the links may have dropped, and fails the operations that have
   * timed out. Returns true if any operations or batches are left.
   */
  repeat(now: Milliseconds, expired: Milliseconds = now): boolean {
    const { term, leading } = this.core.status
    for (const pending of this.pending.values()) {
      // A batch that times out stays pending, because it may still be decided.
      const hasTimedOut = pending.departure.at + this.timeoutOf(pending) <= expired
      if (hasTimedOut && pending.draft !== undefined) {
        this.fail(
          pending,
          new Unknown('timed out: the operation may have been applied, or may still be', { code: 'timeout' }),
        )
      }

      const isForwarded = !leading && pending.term === term && pending.receiver !== this.core.options.self
      if (isForwarded && !pending.isTaken) this.resendIfOverdue(pending, now)
    }

    this.queue.dropOverdue(now)
    this.queue.rejectDropped(now)
    return this.queue.count > 0 || this.pending.size > 0
  }

  /**
   * A caller usually repeats an operation that has timed out. A Byzantine engine keeps trying to decide the first copy,
   * so a large batch gets more time, in which a second copy would only add to the load.
   */
  private timeoutOf({ command }: Pending<Context>): Milliseconds {
    const timeForSize = this.core.faultModel.isByzantine ? Math.floor(command.bytes.length / byzantineBytesPerMs) : 0
    return this.limits.patience + timeForSize
  }

  /** Fails all operations, because the member has halted. */
  stop(): void {
    this.queue.dropAll()
    this.queue.rejectDropped(this.core.ports.clock.now())
    for (const pending of this.pending.values()) {
      this.fail(pending, new Unknown('the member stopped before the response arrived', { code: 'stopping' }))
    }
    this.pending.clear()
  }

  private fail(pending: Pending<Context>, error: Failure): void {
    const contexts = this.detachDraft(pending)?.contexts ?? []
    for (const context of contexts) {
      this.core.counters.proposalsFailed++
      this.core.fail(context, error)
    }
  }

  /** Detaches the operations from their batch and returns them. It does so only once, so none is answered twice. */
  private detachDraft(pending: Pending<Context>): Draft<Context> | undefined {
    const { draft } = pending
    if (draft === undefined) return undefined

    pending.draft = undefined
    this.pendingOperations.count -= draft.contexts.length
    this.pendingOperations.bytes -= operationBytesOf(draft)
    assert(this.pendingOperations.count >= 0, 'no operation is answered twice')
    return draft
  }
}

/** The total size of a draft's operations, without the length field that precedes each. */
function operationBytesOf({ bytes, contexts }: Draft<unknown>): number {
  return bytes.length - lengthBytes * contexts.length
}

/** The number of operations in a batch that came through `submit`, which is all of them except the preface. */
function countSubmitted({ draft }: Pick<Pending<unknown>, 'draft'>): number {
  return draft === undefined ? 0 : draft.contexts.length - draft.internalStart.index
}
