import { Rejected } from 'synod/internal/core'
import type {
  Failure,
  Increments,
  Index,
  Logger,
  Milliseconds,
  SnapshotSink,
  SnapshotSource,
  StateMachine,
} from 'synod/internal/core'
import type { Member } from 'synod/internal/member'
import type { StoreContext } from 'synod/internal/store'
import { RateLimitedWarning, rounded } from './request-log/rate-limited-warning.ts'

/** The durations, in milliseconds, at which an operation counts as slow. 0 disables the warning. */
export interface SlowThresholds {
  readonly slowRequestThreshold: number
  readonly slowSyncThreshold: number
}

type StoreMember = Member<unknown, unknown, StoreContext>

/** The parts of a member that the slow log reads. */
export interface Watched {
  readonly proposals: Pick<StoreMember['proposals'], 'timings'>
  readonly reads: Pick<StoreMember['reads'], 'timings'>
}

/** A state machine that splits long commands into steps, as the store does. */
type SteppedMachine = StateMachine<StoreContext> &
  Required<Pick<StateMachine<StoreContext>, 'applyInSteps' | 'proceed'>>

/** The number of recent syncs that are kept, to attribute their time to the writes that waited for them. */
const remembered = 16

/**
 * Logs slow operations with a breakdown of their time, at most once a second for each kind. It wraps the state machine
 * and reads the clock once per command, so nothing is measured or allocated per request. It logs whole batches; for single
 * requests and their clients, see request-log/.
 */
export class SlowLog implements StateMachine<StoreContext> {
  private readonly machine: SteppedMachine
  private readonly clock: () => Milliseconds
  private readonly request: Milliseconds
  private readonly sync: Milliseconds
  private readonly writes: RateLimitedWarning
  private readonly reads: RateLimitedWarning
  private readonly syncs: RateLimitedWarning
  private readonly failures: RateLimitedWarning
  private member: Watched | undefined
  private lastRead: object | undefined
  /** Whether the command being applied came from this member's clients. */
  private isOwn = false
  /** A ring buffer: when each of the last syncs ended, and how long it took. */
  private readonly ended: Float64Array = new Float64Array(remembered)
  private readonly took: Float64Array = new Float64Array(remembered)
  private next = 0

  constructor(
    machine: SteppedMachine,
    { slowRequestThreshold, slowSyncThreshold }: SlowThresholds,
    log: Logger,
    clock: () => Milliseconds = () => performance.now(),
  ) {
    this.machine = machine
    this.clock = clock
    this.request = slowRequestThreshold === 0 ? Infinity : slowRequestThreshold
    this.sync = slowSyncThreshold === 0 ? Infinity : slowSyncThreshold
    this.writes = new RateLimitedWarning(log, 'slow write')
    this.reads = new RateLimitedWarning(log, 'slow read')
    this.syncs = new RateLimitedWarning(log, 'slow sync of the journal')
    this.failures = new RateLimitedWarning(log, 'requests failed without an answer')
  }

  /** Attaches the member that applies commands to this machine. */
  watch(member: Watched): void {
    this.member = member
  }

  get increments(): Increments | undefined {
    return this.machine.increments
  }

  apply(index: Index, operations: Uint8Array, contexts: readonly StoreContext[] | undefined): void {
    if (this.applyInSteps(index, operations, contexts)) while (this.proceed());
  }

  applyInSteps(index: Index, operations: Uint8Array, contexts: readonly StoreContext[] | undefined): boolean {
    this.isOwn = contexts !== undefined
    return this.applied(this.machine.applyInSteps(index, operations, contexts))
  }

  proceed(): boolean {
    return this.applied(this.machine.proceed())
  }

  private applied(more: boolean): boolean {
    if (!more && this.isOwn && this.member !== undefined) this.wrote(this.member, this.clock())
    return more
  }

  private wrote({ proposals: { timings } }: Watched, now: Milliseconds): void {
    const { opened, proposed, decided, operations, bytes } = timings
    const ms = now - opened
    if (ms < this.request) return
    this.writes.warn(now, ms, () => ({
      operations,
      bytes,
      waiting: rounded(proposed - opened),
      replication: rounded(decided - proposed),
      // The share of the replication time that was spent on this member's own disk.
      sync: rounded(this.longestSyncSince(proposed)),
      // Includes writing the responses.
      apply: rounded(now - decided),
    }))
  }

  /** Reads that shared one confirmation from the leader are reported together, with the first of them. */
  read(context: StoreContext): void {
    this.machine.read(context)
    const passage = this.member?.reads.timings
    if (passage === undefined || passage === this.lastRead) return
    this.lastRead = passage
    const { opened, asked, confirmed, reads } = passage
    const now = this.clock()
    const ms = now - opened
    if (ms < this.request) return
    this.reads.warn(now, ms, () => ({
      operations: reads,
      waiting: rounded(asked - opened),
      leader: rounded(confirmed - asked),
      apply: rounded(now - confirmed),
    }))
  }

  fail(context: StoreContext, error: Failure): void {
    this.machine.fail(context, error)
    if (error.detail.code === 'stopping') return
    const certain = error instanceof Rejected
    this.failures.warn(this.clock(), undefined, () => ({ why: error.message, code: error.detail.code, certain }))
  }

  snapshot(): SnapshotSource {
    return this.machine.snapshot()
  }

  install(): SnapshotSink {
    return this.machine.install()
  }

  synced(time: Milliseconds): void {
    const now = this.clock()
    this.ended[this.next] = now
    this.took[this.next] = time
    this.next = (this.next + 1) % remembered
    if (time >= this.sync) this.syncs.warn(now, time, () => ({}))
  }

  private longestSyncSince(since: Milliseconds): Milliseconds {
    let longest = 0
    for (let i = 0; i < remembered; i++) {
      if ((this.ended[i] ?? 0) >= since) longest = Math.max(longest, this.took[i] ?? 0)
    }
    return longest
  }
}
