import { Rejected, Slab, type Milliseconds } from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'
import {
  lengthBytes,
  OperationQueue,
  writeOperationAt,
  type Inspector,
  type Operations,
  type Slice,
} from './operation-queue.ts'
import { Shedding, type DecidedWrite } from './shedding.ts'

type Core<Context> = Pick<
  MemberCore<Context>,
  'options' | 'status' | 'hooks' | 'counters' | 'fail' | 'syncTimes' | 'silence'
>

/**
 * The content of one batch, which is one log entry. It has three sections, any of which may be empty:
 *
 * 1. The preface: one operation that the host program adds, with data that the other operations share.
 * 2. The host's internal operations, which are all that have no caller: the expiration of a lease, or a leader's run.
 * 3. The operations of clients.
 */
export interface Draft<Context> extends Operations<Context> {
  /** Where the internal operations begin, after the preface. */
  readonly internalStart: Position
  /** Where the client operations begin. */
  readonly clientStart: Position
  /** The `lastNumber` of each section's last slice, by which `putBack` finds the section's place in its queue. */
  readonly lastNumbers: { readonly internal: number; readonly clients: number }
}

/** A place between two operations of a batch. */
interface Position {
  /** The number of operations before it. */
  readonly index: number
  /** The number of bytes before it. */
  readonly offset: number
}

/** Why an operation leaves the queue without being proposed. */
type DropReason =
  /** The client has cancelled the operation. */
  | 'cancelled'
  /** The deadline that the client has set for the operation has passed. */
  | 'pastClientDeadline'
  /** The operation has waited for longer than the member's own request timeout. */
  | 'pastRequestTimeout'
  /** No time limit has passed yet, but under the current overload, the client would probably give up too soon. */
  | 'predictedLate'
  /** The member is stopping. */
  | 'stopping'

/**
 * What the client is told. An operation that has run out of time is normally reported as a victim of overload. But if
 * the cluster was deciding nothing while the operation waited, the cause is `leaderless` instead.
 */
type RejectionCause = DropReason | 'leaderless'

/**
 * A batch must fit in one network frame. So if its internal operations are larger than this, it gets no client
 * operations as well.
 */
const sharedInternalBytes = 256 * 1024
/** Checking a client's deadline reads the clock, which is not worth it until the operation has waited this long. */
const deadlineCheckAfter: Milliseconds = 50
/** To find out whether a batch's clients have given up, it is enough to ask this many of them. */
const sampleSizeMax = 32

/**
 * Holds the write operations that wait to be proposed. The owner of the queue calls `push` for each submitted
 * operation, and `take` whenever it may propose a batch. If that batch is lost, the owner calls `putBack`.
 *
 * There are two main queues. The host program's internal operations, such as those that renew leases, go first. Client
 * operations keep their order, and are dropped if nobody would receive the response. A dropped operation is in no log,
 * so its client gets `Rejected`, which means that the operation was certainly not applied.
 *
 * A third queue is used only under overload. It holds the client operations that `Shedding` has deferred.
 *
 * Each operation comes with a `Context`, through which it is answered. The host's hook `callerOf` maps a context to the
 * waiting client, called the _caller_, which knows its own deadline and whether it has cancelled.
 *
 * A batch is joined from _slices_, each of which is taken from one bucket of a queue. Usually it is one whole bucket.
 */
export class ProposalQueue<Context> {
  /** Decides, under overload, which operations would get their responses too late. */
  readonly shedding: Shedding = new Shedding()
  private readonly core: Core<Context>
  private readonly internal: OperationQueue<Context>
  private readonly clients: OperationQueue<Context>
  private readonly deferred: OperationQueue<Context>
  /** Allocates the bytes of batches from larger blocks. */
  private readonly slab = new Slab()
  /**
   * The operations that wait for `rejectDropped`. They are not rejected on the spot, because a rejection may submit a
   * new operation while the queue is being changed.
   */
  private dropped: { readonly context: Context; readonly reason: DropReason; readonly arrival: Milliseconds }[] = []
  /** When the last of this member's batches was decided. */
  private lastDecidedAt: Milliseconds = -Infinity

  /**
   * A bucket ends when it reaches the configured size of a batch. `isTooLarge` can end a bucket of client operations
   * sooner. It receives the bucket's size, and the number of buckets in the queue.
   */
  constructor(core: Core<Context>, isTooLarge: (bytes: number, buckets: number) => boolean) {
    const { commandBytes } = core.options.proposals
    this.core = core
    this.internal = new OperationQueue((bytes) => bytes > commandBytes)
    this.clients = new OperationQueue((bytes) => bytes > commandBytes || isTooLarge(bytes, this.clients.bucketCount))
    this.deferred = new OperationQueue((bytes) => bytes > commandBytes)
  }

  get count(): number {
    return this.internal.count + this.clients.count + this.deferred.count
  }

  /** The total size of the operations, without the length field that precedes each. */
  get bytes(): number {
    return this.encodedBytes - lengthBytes * this.count
  }

  /** The total size of the operations, including their length fields. */
  private get encodedBytes(): number {
    return this.internal.bytes + this.clients.bytes + this.deferred.bytes
  }

  /** The mean size of the queued operations, including their length fields. */
  get meanOperationBytes(): number {
    return this.encodedBytes / Math.max(1, this.count)
  }

  /** The size of the next batch, if nothing is dropped and nothing limits it. */
  get nextBytes(): number {
    return this.internal.firstBucketBytes + this.clients.firstBucketBytes + this.deferred.firstBucketBytes
  }

  /** Whether the operations do not fit in one batch of this size. */
  exceeds(batchBytes: number): boolean {
    const hasSecondBucket =
      this.internal.bucketCount > 1 || this.clients.bucketCount > 1 || this.deferred.bucketCount > 1
    return hasSecondBucket || this.nextBytes > batchBytes
  }

  includes(context: Context): boolean {
    return this.clients.includes(context) || this.deferred.includes(context)
  }

  /**
   * Queues a copy of the operation, or returns false if too many operations or bytes are waiting. `inFlight` describes
   * the operations that have left the queue, but are not decided yet.
   *
   * For a client operation, all queues and `inFlight` count toward the limits. For an internal operation, only its own
   * queue counts, so that clients cannot lock it out.
   */
  push(
    operation: Uint8Array,
    context: Context,
    now: Milliseconds,
    inFlight: { readonly count: number; readonly bytes: number },
  ): boolean {
    const { hooks, options } = this.core
    // An operation without a caller is internal. If the host does not name callers at all, none is internal.
    const isInternal = hooks.callerOf !== undefined && hooks.callerOf(context) === undefined

    const count = isInternal ? this.internal.count : this.count + inFlight.count
    const bytes = isInternal ? this.internal.bytes : this.bytes + inFlight.bytes
    if (count >= options.proposals.operations || bytes + operation.length > options.proposals.bytes) return false

    const queue = isInternal ? this.internal : this.clients
    queue.push(operation, context, now)
    return true
  }

  /** Takes the next batch. Its client operations stay within `bytesMax`, unless a single one is larger than that. */
  take(now: Milliseconds, bytesMax: number): Draft<Context> {
    const { commandBytes } = this.core.options.proposals
    const internal = this.takeSlices(this.internal, commandBytes, now)
    const hasRoomForClients = endOf(internal).offset <= sharedInternalBytes
    const clients = hasRoomForClients ? this.takeClientSlices(bytesMax, now) : []
    const preface = internal.length + clients.length > 0 ? this.preface(now) : []

    const slices = [...preface, ...internal, ...clients]
    const bytes = this.slab.join(slices.map((slice) => slice.bytes))
    // A batch usually consists of one slice, whose lists need no copy.
    const onlySlice = slices.length === 1 ? slices[0] : undefined
    return {
      bytes,
      contexts: onlySlice?.contexts ?? concatenate(slices.map((slice) => slice.contexts)),
      arrivals: onlySlice?.arrivals ?? concatenate(slices.map((slice) => slice.arrivals)),
      internalStart: endOf(preface),
      clientStart: endOf([...preface, ...internal]),
      lastNumbers: { internal: internal.at(-1)?.lastNumber ?? 0, clients: clients.at(-1)?.lastNumber ?? 0 },
    }
  }

  /** Takes client operations up to `bytesMax`. Those whose deferral is over are the oldest, so they go first. */
  private takeClientSlices(bytesMax: number, now: Milliseconds): Slice<Context>[] {
    const resumed = this.deferred.count > 0 ? this.takeDeferredSlices(bytesMax, now) : []
    return this.takeSlices(this.clients, bytesMax, now, resumed)
  }

  /** Takes the operations whose deferral is over, up to `bytesMax`. */
  private takeDeferredSlices(bytesMax: number, now: Milliseconds): Slice<Context>[] {
    const { deferred } = this
    // A deferral makes way for newer operations, so it is pointless if there are none.
    const mayDefer = this.shedding.isActive(now) && this.clients.count > 0
    const staysDeferred: Inspector<Context, boolean> = (context, arrival) =>
      mayDefer && this.shouldDefer(context, now - arrival)
    const endsSlice: Inspector<Context, boolean> = (context, arrival, bytesBehind) =>
      this.reasonToDropDeferred(context, now - arrival) !== undefined || staysDeferred(context, arrival, bytesBehind)

    const slices: Slice<Context>[] = []
    let bytesLeft = bytesMax

    for (;;) {
      this.dropDeferred(now)
      if (deferred.count === 0 || deferred.inspectFirst(staysDeferred)) return slices

      const isBatchFull = slices.length > 0 && deferred.firstOperationBytes > bytesLeft
      if (isBatchFull) return slices

      // The bytes are copied, because deferring another operation may overwrite them before the batch is built.
      const slice = deferred.take(bytesLeft, endsSlice)
      slices.push({ ...slice, bytes: slice.bytes.slice() })
      bytesLeft -= slice.bytes.length
    }
  }

  /**
   * Adds operations to `slices` until those have `bytesMax`, and returns them. On the way, it drops or defers the
   * operations that should not be proposed.
   *
   * A whole bucket already has the size that suits the links, so the batch ends after one. If a slice is only part of a
   * bucket, further slices fill up the batch. With the buckets [A B C] [D E] [F G], and enough room in `bytesMax`:
   *
   * - Normally the result is the one slice [A B C].
   * - If B was cancelled, the result is the slices [A] [C] [D E]. The last of them is a whole bucket, so F and G stay.
   *
   * Slices that were put back do not count as whole buckets. So a member whose many small batches were refused sends
   * their operations again in one batch, and needs only one turn at an overloaded leader.
   */
  private takeSlices(
    queue: OperationQueue<Context>,
    bytesMax: number,
    now: Milliseconds,
    slices: Slice<Context>[] = [],
  ): Slice<Context>[] {
    const isShedding = this.shedding.isActive(now)
    // Passing over a write whose client still waits helps only if the operations behind it can fill the batch instead.
    const mayShed = (bytesBehind: number): boolean => isShedding && bytesBehind >= bytesMax
    const findDropReason: Inspector<Context, DropReason | undefined> = (context, arrival, bytesBehind) =>
      this.reasonToDrop(context, now - arrival, mayShed(bytesBehind))
    const isToBeDeferred: Inspector<Context, boolean> = (context, arrival, bytesBehind) =>
      mayShed(bytesBehind) && this.shouldDefer(context, now - arrival)
    const endsSlice: Inspector<Context, boolean> = (context, arrival, bytesBehind) =>
      findDropReason(context, arrival, bytesBehind) !== undefined || isToBeDeferred(context, arrival, bytesBehind)

    let bytesLeft = bytesMax - endOf(slices).offset

    while (queue.count > 0) {
      this.dropFromFront(queue, findDropReason)
      if (queue.count === 0) break

      if (isShedding && queue.inspectFirst(isToBeDeferred)) {
        queue.moveFirstTo(this.deferred)
        continue
      }

      // The first operation is taken whatever its size.
      const isBatchFull = slices.length > 0 && queue.firstOperationBytes > bytesLeft
      if (isBatchFull) break

      // The slice ends early at an operation that the next iteration then drops or defers.
      const wasBucketWhole = queue.isFirstBucketWhole
      const bucketsBefore = queue.bucketCount
      const slice = queue.take(bytesLeft, endsSlice)
      const endsAtBucketEnd = queue.bucketCount < bucketsBefore
      slices.push(slice)
      bytesLeft -= slice.bytes.length

      const tookWholeBucket = wasBucketWhole && endsAtBucketEnd
      if (tookWholeBucket) break
    }
    return slices
  }

  /** Returns the host's preface for a new batch as a list of one item, or an empty list if there is none. */
  private preface(now: Milliseconds): Operations<Context>[] {
    const preface = this.core.hooks.preface?.()
    if (preface === undefined) return []

    const bytes = new Uint8Array(lengthBytes + preface.operation.length)
    writeOperationAt(bytes, 0, preface.operation)
    return [{ bytes, contexts: [preface.context], arrivals: [now] }]
  }

  /** Queues the operations of a batch that will never be decided. The preface is left out: each batch gets its own. */
  putBack({ bytes, contexts, arrivals, internalStart, clientStart, lastNumbers }: Draft<Context>): void {
    // The queues overwrite their buffers, so they get copies. The batch's bytes may still be waiting for the disk.
    const copySection = (from: Position, to?: Position): Operations<Context> => ({
      bytes: bytes.slice(from.offset, to?.offset),
      contexts: contexts.slice(from.index, to?.index),
      arrivals: arrivals.slice(from.index, to?.index),
    })
    this.internal.putBack({ ...copySection(internalStart, clientStart), lastNumber: lastNumbers.internal })
    this.clients.putBack({ ...copySection(clientStart), lastNumber: lastNumbers.clients })
  }

  /**
   * Returns undefined if the operation should stay. The result can be `predictedLate` only if `mayShed` is true.
   * `deferral` is the part of the wait that does not count toward the request timeout.
   */
  private reasonToDrop(
    context: Context,
    waited: Milliseconds,
    mayShed: boolean,
    deferral: Milliseconds = 0,
  ): DropReason | undefined {
    const { hooks, options, syncTimes } = this.core
    // `extraPatience` is costly to compute, so it is read only once the plain timeout has passed.
    const requestTimeout = options.proposals.patience
    const overdue = waited - deferral - requestTimeout
    const isOverdue = overdue >= 0 && overdue >= syncTimes.extraPatience
    // If the host has blocked the leader, the result of that work may build on the operations that had to wait.
    if (isOverdue && !this.core.silence.isExpected) return 'pastRequestTimeout'

    // An internal operation has no caller, and so no other reason to be dropped.
    const caller = hooks.callerOf?.(context)
    if (caller === undefined) return undefined
    if (waited >= deadlineCheckAfter && (caller.timeLeft ?? Infinity) <= 0) return 'pastClientDeadline'
    if (caller.cancelled) return 'cancelled'
    return mayShed && this.shedding.isLate(caller, waited) ? 'predictedLate' : undefined
  }

  /** A deferral is the member's own choice, so it must not make the operation exceed the request timeout. */
  private reasonToDropDeferred(context: Context, waited: Milliseconds): DropReason | undefined {
    const mayShed = false
    return this.reasonToDrop(context, waited, mayShed, this.shedding.deferralMax)
  }

  private shouldDefer(context: Context, waited: Milliseconds): boolean {
    const caller = this.core.hooks.callerOf?.(context)
    return caller !== undefined && this.shedding.shouldDefer(caller, waited)
  }

  /** Drops the oldest deferred operations if their callers have left, which shows that deferring is still needed. */
  private dropDeferred(now: Milliseconds): void {
    const { deferred, shedding } = this
    const countBefore = deferred.count
    this.dropFromFront(deferred, (context, arrival) => this.reasonToDropDeferred(context, now - arrival))

    if (deferred.count < countBefore && shedding.isActive(now)) shedding.prolong(now)
  }

  /** Moves operations from the front of the queue to `dropped`, until it meets one that should stay. */
  private dropFromFront(
    queue: OperationQueue<Context>,
    findDropReason: Inspector<Context, DropReason | undefined>,
  ): void {
    queue.dropWhile((context, arrival, bytesBehind) => {
      const reason = findDropReason(context, arrival, bytesBehind)
      if (reason === undefined) return false

      this.dropped.push({ context, reason, arrival })
      return true
    })
  }

  /** Drops the oldest operations if they have timed out. `take` does that too, but is not called without a leader. */
  dropOverdue(now: Milliseconds): void {
    const mayShed = false
    for (const queue of [this.internal, this.clients]) {
      this.dropFromFront(queue, (context, arrival) => this.reasonToDrop(context, now - arrival, mayShed))
    }
    this.dropDeferred(now)
  }

  dropAll(): void {
    for (const queue of [this.internal, this.deferred, this.clients]) this.dropFromFront(queue, () => 'stopping')
  }

  /**
   * Tells the clients of the dropped operations that these were rejected, and counts them in the metrics.
   *
   * An operation's `reason` is why it left the queue, and its `cause` is what its client is told. The two differ only
   * for a timeout while the cluster was deciding nothing: the client is then told of a missing leader, not of overload.
   */
  rejectDropped(now: Milliseconds): void {
    if (this.dropped.length === 0) return

    const { counters } = this.core
    const { dropped } = this
    this.dropped = []

    // An error is expensive to create, so all operations with the same cause share one.
    const errors = new Map<RejectionCause, Rejected>()
    for (const { context, reason, arrival } of dropped) {
      const isTimeout = reason === 'pastRequestTimeout' || reason === 'pastClientDeadline'
      const cause = isTimeout && !this.waitedBehindOthers(arrival, now) ? 'leaderless' : reason
      if (cause === 'predictedLate') this.shedding.prolong(now)

      // An operation counts as shed if the member gave up on it under overload, and as abandoned if the client did.
      if (cause === 'predictedLate' || cause === 'pastRequestTimeout') counters.proposalsShed++
      if (reason === 'cancelled' || reason === 'pastClientDeadline') counters.proposalsAbandoned++
      counters.proposalsFailed++

      const error = errors.get(cause) ?? rejections[cause]()
      errors.set(cause, error)
      this.core.fail(context, error)
    }
  }

  /**
   * Whether an operation that arrived at this time was waiting for other writes, and not for a leader. That is assumed
   * if batches were still being decided in the second half of its wait.
   */
  private waitedBehindOthers(arrival: Milliseconds, now: Milliseconds): boolean {
    const middleOfWait = (arrival + now) / 2
    return this.core.status.leader !== undefined && this.lastDecidedAt > middleOfWait
  }

  /**
   * Called when a batch that was taken from this queue is decided, before its clients get their responses. Shows them
   * to `shedding`, which looks for those that have already given up.
   */
  decided({ contexts, arrivals, clientStart }: Draft<Context>, proposedAt: Milliseconds, now: Milliseconds): void {
    const { hooks } = this.core
    this.lastDecidedAt = now

    const longestWait = now - (arrivals[clientStart.index] ?? now)
    if (longestWait < deadlineCheckAfter) return

    // Ask a sample of the clients, evenly spread over the batch.
    const step = Math.ceil((contexts.length - clientStart.index) / sampleSizeMax)
    const sample: DecidedWrite[] = []
    for (let i = clientStart.index; i < contexts.length; i += step) {
      const caller = hooks.callerOf?.(contexts[i] as Context)
      if (caller !== undefined) sample.push({ caller, waited: proposedAt - (arrivals[i] ?? 0) })
    }
    this.shedding.decided(proposedAt, sample, now)
  }
}

const rejections: Readonly<Record<RejectionCause, () => Rejected>> = {
  cancelled: () => new Rejected('the caller gave up before the operation was proposed', { code: 'aborted' }),
  pastClientDeadline: () => overloaded('the operation timed out behind earlier ones', 'deadline'),
  predictedLate: () => overloaded('the operation would not have completed in time', 'deadline'),
  pastRequestTimeout: () => overloaded('the operation waited too long behind earlier ones', 'queue'),
  leaderless: () => new Rejected('no leader accepted the operation in time: it was not applied', { code: 'no-leader' }),
  stopping: () => new Rejected('the member is stopping', { code: 'stopping' }),
}

function overloaded(what: string, limit: 'deadline' | 'queue'): Rejected {
  return new Rejected(`the cluster is overloaded, and ${what}: it was not applied`, { code: 'overloaded', limit })
}

/** Returns the position that follows these slices, if a batch begins with them. */
function endOf(slices: readonly Operations<unknown>[]): Position {
  let index = 0
  let offset = 0
  for (const { contexts, bytes } of slices) {
    index += contexts.length
    offset += bytes.length
  }
  return { index, offset }
}

/** Does the same as `lists.flat()`, which is many times slower. */
function concatenate<Item>(lists: readonly Item[][]): Item[] {
  return ([] as Item[]).concat(...lists)
}
