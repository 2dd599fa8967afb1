import { hasGivenUp, Rejected, Slab, type Milliseconds } from '../core/index.ts'
import type { MemberCore } from './member-core.ts'
import { lengthBytes, OperationQueue, writeOperationAt, type Judge, type Run } from './operation-queue.ts'
import { Shedding, type Served } from './shedding.ts'

type Core<Context> = Pick<MemberCore<Context>, 'options' | 'status' | 'hooks' | 'counters' | 'fail' | 'syncTimes'>

/**
 * The content of one command: a preface, internal operations and client operations, in that order. Any of them may be
 * missing. The preface is one operation with data that the others share; see `MemberHooks.preface`.
 */
export interface Draft<Context> extends Run<Context> {
  /** Where the internal operations begin, after the preface. */
  readonly internalStart: Position
  /** Where the client operations begin. */
  readonly clientStart: Position
}

/** A place between two operations of a command. */
interface Position {
  /** The number of operations before it. */
  readonly index: number
  /** The number of bytes before it. */
  readonly offset: number
}

/** Why an operation leaves the queue without being proposed. */
type DropReason =
  /** Its caller has given up. */
  | 'cancelled'
  /** Its caller's deadline has passed. */
  | 'expired'
  /** It has waited for longer than the request timeout. */
  | 'stale'
  /** Under overload, its response would probably come too late. See `Shedding`. */
  | 'late'
  | 'stopping'

/** Internal operations up to this size share a command with client operations. It then still fits in a frame. */
const sharedInternalBytes = 256 * 1024
/** Checking a deadline reads the clock, which is not worth it for an operation that has waited less than this. */
const freshFor: Milliseconds = 50
/** Asking this many of a command's callers is enough to tell whether it was wasted. */
const sampledCallers = 32

/**
 * Holds the operations that are not proposed yet or are known to be lost. `Proposals` pushes each submitted operation,
 * and takes the content of a command whenever it may propose one.
 *
 * Internal operations, such as those that renew or expire leases, go first. Client operations keep their order, and are
 * dropped if nobody would receive the response. A dropped operation is in no log, so it is `Rejected`.
 *
 * Each of the two queues groups its operations into _batches_ of about the size of a command. A _run_ is a series of
 * consecutive operations that was taken from a queue. _Shedding_ means dropping operations under overload, because
 * their responses would come too late.
 */
export class ProposalQueue<Context> {
  readonly shedding: Shedding = new Shedding()
  private readonly core: Core<Context>
  private readonly internal: OperationQueue<Context>
  private readonly clients: OperationQueue<Context>
  private readonly slab = new Slab()
  /** Dropped operations are rejected only once the queue is consistent, because a response may submit a new one. */
  private dropped: { readonly context: Context; readonly reason: DropReason; readonly arrival: Milliseconds }[] = []
  /** When the last of this member's commands was decided. */
  private decidedAt: Milliseconds = -Infinity

  /** `isTooLarge` may limit a batch of client operations further, given the number of batches. */
  constructor(core: Core<Context>, isTooLarge: (bytes: number, batches: number) => boolean) {
    const { commandBytes } = core.options.proposals
    this.core = core
    this.internal = new OperationQueue((bytes) => bytes > commandBytes)
    this.clients = new OperationQueue((bytes) => bytes > commandBytes || isTooLarge(bytes, this.clients.batchCount))
  }

  get count(): number {
    return this.internal.count + this.clients.count
  }

  /** The size of the operations, without the length that precedes each. */
  get bytes(): number {
    return this.internal.bytes + this.clients.bytes - lengthBytes * this.count
  }

  /** The mean size of the operations in a command, including their lengths. */
  get meanOperationBytes(): number {
    return (this.internal.bytes + this.clients.bytes) / Math.max(1, this.count)
  }

  /** The size of the next command, if nothing is dropped and nothing limits it. */
  get nextBytes(): number {
    return this.internal.firstBatchBytes + this.clients.firstBatchBytes
  }

  /** Whether the operations do not fit in one command of this size. */
  exceeds(commandBytes: number): boolean {
    return this.internal.batchCount > 1 || this.clients.batchCount > 1 || this.nextBytes > commandBytes
  }

  includes(context: Context): boolean {
    return this.clients.includes(context)
  }

  /**
   * Queues a copy of the operation, or returns false if a limit is reached. `inFlight` counts against the limits of
   * client operations only, so that these cannot lock out the internal ones.
   */
  push(
    operation: Uint8Array,
    context: Context,
    now: Milliseconds,
    inFlight: { readonly count: number; readonly bytes: number },
  ): boolean {
    const { hooks, options } = this.core
    const isInternal = hooks.callerOf !== undefined && hooks.callerOf(context) === undefined

    const count = isInternal ? this.internal.count : this.count + inFlight.count
    const bytes = isInternal ? this.internal.bytes : this.bytes + inFlight.bytes
    if (count >= options.proposals.operations || bytes + operation.length > options.proposals.bytes) return false

    const queue = isInternal ? this.internal : this.clients
    queue.push(operation, context, now)
    return true
  }

  /** Takes the operations of the next command. Client operations exceed `bytesMax` only if there is just one. */
  take(now: Milliseconds, bytesMax: number): Draft<Context> {
    const { commandBytes } = this.core.options.proposals
    const internal = this.takeFrom(this.internal, commandBytes, now)
    const isShared = endOf(internal).offset <= sharedInternalBytes
    const clients = isShared ? this.takeFrom(this.clients, bytesMax, now) : []
    const preface = internal.length + clients.length > 0 ? this.preface(now) : []

    const runs = [...preface, ...internal, ...clients]
    const bytes = this.slab.join(runs.map((run) => run.bytes))
    // A command usually consists of one run, whose lists need no copy.
    const only = runs.length === 1 ? runs[0] : undefined
    return {
      bytes,
      contexts: only?.contexts ?? concatenate(runs.map((run) => run.contexts)),
      arrivals: only?.arrivals ?? concatenate(runs.map((run) => run.arrivals)),
      internalStart: endOf(preface),
      clientStart: endOf([...preface, ...internal]),
    }
  }

  /** Takes about one batch, up to `bytesMax`, and drops the operations on the way that should not be proposed. */
  private takeFrom(queue: OperationQueue<Context>, bytesMax: number, now: Milliseconds): Run<Context>[] {
    // Giving up on a write whose caller still waits helps only if others can fill the command in its place.
    const isShedding = this.shedding.isActive(now)
    const findDropReason: Judge<Context, DropReason | undefined> = (context, arrival, bytesBehind) =>
      this.reasonToDrop(context, now - arrival, isShedding && bytesBehind >= bytesMax)

    const runs: Run<Context>[] = []
    let bytesLeft = bytesMax

    while (queue.count > 0) {
      this.drop(queue, findDropReason)
      if (queue.count === 0 || (runs.length > 0 && queue.firstOperationBytes > bytesLeft)) break

      // A batch is "cut" once a part of it has been taken.
      const wasCut = queue.isFirstBatchCut
      const run = queue.take(bytesLeft, findDropReason)
      runs.push(run)
      bytesLeft -= run.bytes.length

      // A whole batch has the size that suits the links. Only the remainder of a batch is filled up from the next one.
      if (!wasCut && !queue.isFirstBatchCut) break
    }
    return runs
  }

  /** Returns the host's preface for a new command as one run, or no run if there is none. */
  private preface(now: Milliseconds): Run<Context>[] {
    const preface = this.core.hooks.preface?.()
    if (preface === undefined) return []

    const bytes = new Uint8Array(lengthBytes + preface.operation.length)
    writeOperationAt(bytes, 0, preface.operation)
    return [{ bytes, contexts: [preface.context], arrivals: [now] }]
  }

  /** Queues the operations of a command that will never be decided. Their next command gets a new preface. */
  putBack({ bytes, contexts, arrivals, internalStart, clientStart }: Draft<Context>): void {
    // A proposed command's bytes are shared and may still be waiting for the disk, so they must not be modified.
    const part = (from: Position, to?: Position): Run<Context> => ({
      bytes: bytes.slice(from.offset, to?.offset),
      contexts: contexts.slice(from.index, to?.index),
      arrivals: arrivals.slice(from.index, to?.index),
    })
    this.internal.putBack(part(internalStart, clientStart))
    this.clients.putBack(part(clientStart))
  }

  /**
   * Returns undefined if the operation should stay. `isReplaceable` says that shedding is active, and that later
   * operations could fill the command instead.
   */
  private reasonToDrop(context: Context, waited: Milliseconds, isReplaceable: boolean): DropReason | undefined {
    const { hooks, options, syncTimes } = this.core
    // `patience` is the request timeout. It is extended by `extraPatience` while disks are slow.
    const overdue = waited - options.proposals.patience
    if (overdue >= 0 && overdue >= syncTimes.extraPatience) return 'stale'

    // An internal operation has no caller, and so no other reason to be dropped.
    const caller = hooks.callerOf?.(context)
    if (caller === undefined) return undefined
    if (waited >= freshFor && (caller.timeLeft ?? Infinity) <= 0) return 'expired'
    if (caller.cancelled) return 'cancelled'
    return isReplaceable && this.shedding.isLate(caller, waited) ? 'late' : undefined
  }

  /** Moves operations from the front of the queue to `dropped`, until one has no reason to be dropped. */
  private drop(queue: OperationQueue<Context>, findDropReason: Judge<Context, DropReason | undefined>): void {
    queue.dropWhile((context, arrival, bytesBehind) => {
      const reason = findDropReason(context, arrival, bytesBehind)
      if (reason === undefined) return false

      this.dropped.push({ context, reason, arrival })
      return true
    })
  }

  /** Drops the oldest operations if they have timed out. It is needed while no command can be proposed. */
  dropOverdue(now: Milliseconds): void {
    const isReplaceable = false
    for (const queue of [this.internal, this.clients])
      this.drop(queue, (context, arrival) => this.reasonToDrop(context, now - arrival, isReplaceable))
  }

  dropAll(): void {
    this.drop(this.internal, () => 'stopping')
    this.drop(this.clients, () => 'stopping')
  }

  /** Responds to the operations that were dropped. */
  rejectDropped(now: Milliseconds): void {
    if (this.dropped.length === 0) return

    const { counters, status } = this.core
    const { dropped } = this
    this.dropped = []

    // An error is expensive to create, so the operations share them.
    const errors = new Map<Cause, Rejected>()
    for (const { context, reason, arrival } of dropped) {
      // If commands were decided for most of its wait, the operation waited for other writes and not for a leader.
      const wasDeciding = status.leader !== undefined && this.decidedAt > (arrival + now) / 2
      const isTimeout = reason === 'stale' || reason === 'expired'
      const cause = isTimeout && !wasDeciding ? 'leaderless' : reason

      if (cause === 'late') this.shedding.prolong(now)
      if (cause === 'late' || cause === 'stale') counters.proposalsShed++
      if (reason === 'cancelled' || reason === 'expired') counters.proposalsAbandoned++
      counters.proposalsFailed++

      const error = errors.get(cause) ?? rejections[cause]()
      errors.set(cause, error)
      this.core.fail(context, error)
    }
  }

  /**
   * Called when a command that was taken from this queue is decided, before its callers get their responses. Tells
   * `shedding` how many of them have already given up.
   */
  decided({ contexts, arrivals, clientStart }: Draft<Context>, proposedAt: Milliseconds, now: Milliseconds): void {
    const { hooks } = this.core
    this.decidedAt = now

    const longestWait = now - (arrivals[clientStart.index] ?? now)
    if (longestWait < freshFor) return

    // Ask a sample of the callers, evenly spread. `lost` collects those that have given up.
    const step = Math.ceil((contexts.length - clientStart.index) / sampledCallers)
    const lost: Served[] = []
    let sampled = 0
    for (let i = clientStart.index; i < contexts.length; i += step) {
      sampled++
      const caller = hooks.callerOf?.(contexts[i] as Context)
      if (caller !== undefined && hasGivenUp(caller)) lost.push({ caller, waited: proposedAt - (arrivals[i] ?? 0) })
    }
    this.shedding.decided(proposedAt, sampled, lost, now)
  }
}

/** What the caller is told. An operation that timed out while nothing was decided is `leaderless`. */
type Cause = DropReason | 'leaderless'

const rejections: Readonly<Record<Cause, () => Rejected>> = {
  cancelled: () => new Rejected('the caller gave up before the operation was proposed', { code: 'aborted' }),
  expired: () => overloaded('the operation timed out behind earlier ones', 'deadline'),
  late: () => overloaded('the operation would not have completed in time', 'deadline'),
  stale: () => overloaded('the operation waited too long behind earlier ones', 'queue'),
  leaderless: () => new Rejected('no leader accepted the operation in time: it was not applied', { code: 'no-leader' }),
  stopping: () => new Rejected('the member is stopping', { code: 'stopping' }),
}

function overloaded(what: string, limit: 'deadline' | 'queue'): Rejected {
  return new Rejected(`the cluster is overloaded, and ${what}: it was not applied`, { code: 'overloaded', limit })
}

/** Returns the position after these operations. */
function endOf(runs: readonly Run<unknown>[]): Position {
  let index = 0
  let offset = 0
  for (const { contexts, bytes } of runs) {
    index += contexts.length
    offset += bytes.length
  }
  return { index, offset }
}

/** `Array.flat` is many times slower. */
function concatenate<Item>(lists: readonly Item[][]): Item[] {
  return ([] as Item[]).concat(...lists)
}
