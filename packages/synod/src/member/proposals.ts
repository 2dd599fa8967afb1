import {
  assert,
  isByzantineEngine,
  Rejected,
  Slab,
  Unknown,
  type Command,
  type Failure,
  type Milliseconds,
  type NodeId,
  type Term,
} from '../core/index.ts'
import { Admission } from './admission.ts'
import type { MemberCore } from './member-core.ts'
import type { CommandTimings } from './member-parts.ts'
import type { ProposalLimits } from './options.ts'
import type { PeerMessage } from './peer-messages.ts'
import { Pipeline, roundTripsVia, type Departure } from './pipeline.ts'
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
  | 'transmit'
  | 'hooks'
>

/** Every release and every engine can replicate an operation of this size. */
export const defaultOperationBytes: number = 14 * 1024 * 1024

/** A large command takes long to arrive and to be stored. It gets one retry interval for each of these. */
const bytesPerRetry = 4 * 1024 * 1024

/** The leader confirms a forwarded command of this size. A smaller one is cheap to resend, and is confirmed then. */
const confirmedBytes = 32 * 1024

/** The operations of one tick, or of several ticks if no command could be sent meanwhile. */
interface Batch<Context> {
  bytes: Uint8Array
  length: number
  contexts: Context[]
  deadline: Milliseconds
}

interface Pending<Context> extends Batch<Context> {
  readonly command: Command
  /** The term whose leader is to propose the command. */
  readonly term: Term
  readonly leader: NodeId
  /** When the command was given to the engine or sent to the leader. */
  readonly departure: Departure
  /** When the command was last sent to the leader, or Infinity once the leader has confirmed it. */
  forwarded: Milliseconds
}

/** The undecided commands of the current term. */
interface InFlight<Context> {
  commands: number
  bytes: number
  oldest: Pending<Context> | undefined
  newest: Pending<Context> | undefined
}

type Refusal = Extract<PeerMessage<never>, { type: 'refused' }>['reason']
type ForwardOutcome = 'taken' | Refusal

/**
 * Tracks the commands of this member's clients until each is decided or known to be lost.
 *
 * A command is bound to one term: the leader of that term proposes it in that term or never. Once an entry of a later
 * term is decided, an undecided command can therefore never be decided, and its operations can safely go into a new
 * command. No command is proposed twice, and no client waits for a lost one.
 *
 * A Byzantine cluster has no such guarantee, because a faulty member can keep a signed command and any later leader can
 * propose it. There, the engine retries a command until it is decided, and it is lost only if a later command of this
 * member is decided first.
 */
export class Proposals<Context> implements RequestTracker {
  private readonly core: Core<Context>
  readonly limits: ProposalLimits
  /** The timings of the last decided command. The object is reused. */
  readonly timings: CommandTimings = { opened: 0, proposed: 0, decided: 0, operations: 0, bytes: 0 }
  /** Batches that are not proposed yet or are known to be lost, oldest first. */
  private readonly queue: Batch<Context>[] = []
  /** Proposed commands by sequence, in the order in which they were proposed. */
  private readonly pending = new Map<number, Pending<Context>>()
  private readonly pipeline: Pipeline
  private readonly admission: Admission
  private operations = 0
  private bytes = 0
  /**
   * On the leader: the final outcomes of the commands that each origin forwarded in `forwardTerm`. The origin already
   * knows those below `lowest`.
   */
  private readonly forwardOutcomes = new Map<
    NodeId,
    { lowest: number; readonly sequences: Map<number, ForwardOutcome> }
  >()
  private forwardTerm: Term = 0
  private spareBuffer: Uint8Array | undefined
  private readonly slab = new Slab()
  /**
   * Nothing is proposed before this time. After a refusal, the member that refused may need a moment to learn who
   * leads.
   */
  private pausedUntil: Milliseconds = 0

  constructor(core: Core<Context>) {
    this.core = core
    this.limits = core.options.proposals
    this.pipeline = new Pipeline(core)
    this.admission = new Admission(core)
  }

  /** Number of operations that wait for a response. */
  get outstanding(): number {
    return this.operations
  }

  /**
   * Queues a copy of the operation. It never responds inside the call; the caller must deliver a returned rejection.
   */
  submit(operation: Uint8Array, context: Context): Rejected | undefined {
    const operationBytesMax = this.limits.operationBytes ?? defaultOperationBytes
    if (operation.length > operationBytesMax) {
      const message = `the operation has ${operation.length} bytes, but the limit is ${operationBytesMax}: split it into smaller ones`
      return new Rejected(message, { code: 'too-large' })
    }
    if (this.operations >= this.limits.operations || this.bytes + operation.length > this.limits.bytes) {
      return new Rejected('too many operations are in flight: try again later', { code: 'overloaded' })
    }
    let batch = this.queue.at(-1)
    if (batch === undefined || this.isClosed(batch, operation.length)) batch = this.open()
    const preface = batch.length === 0 ? this.core.hooks.preface?.() : undefined
    if (preface !== undefined) this.append(batch, preface.operation, preface.context)
    this.append(batch, operation, context)
    return undefined
  }

  private append(batch: Batch<Context>, operation: Uint8Array, context: Context): void {
    const end = batch.length + 4 + operation.length
    if (end > batch.bytes.length) {
      const larger = new Uint8Array(Math.max(end, batch.bytes.length * 2))
      larger.set(batch.bytes.subarray(0, batch.length))
      batch.bytes = larger
    }
    const { bytes, length } = batch
    bytes[length] = operation.length & 0xff
    bytes[length + 1] = (operation.length >>> 8) & 0xff
    bytes[length + 2] = (operation.length >>> 16) & 0xff
    bytes[length + 3] = operation.length >>> 24
    bytes.set(operation, length + 4)
    batch.length = end
    batch.contexts.push(context)
    this.operations++
    this.bytes += operation.length
  }

  /**
   * Whether the batch accepts no more operations, because it is full or so old that a new operation would time out too
   * early.
   */
  private isClosed(batch: Batch<Context>, bytes: number): boolean {
    const size = batch.length + bytes
    if (batch.length > 0 && (size > this.limits.commandBytes || this.pipeline.isTooLarge(size, this.queue.length)))
      return true
    return batch.deadline < this.core.ports.clock.now() + 0.9 * this.limits.patience
  }

  private open(): Batch<Context> {
    const bytes = this.spareBuffer ?? new Uint8Array(4096)
    this.spareBuffer = undefined
    const batch = { bytes, length: 0, contexts: [], deadline: this.core.ports.clock.now() + this.limits.patience }
    this.queue.push(batch)
    return batch
  }

  /** Called once per tick. Proposes the waiting commands, or forwards them to the leader. */
  flush(): void {
    while (this.queue.length > 0) {
      const { options, status } = this.core
      const forwards = !this.core.faultModel.isByzantine
      const { leading, term } = status
      const leader = forwards ? status.leader : options.self
      const inFlight = this.inFlight(term)
      if (leader === undefined || !this.mayFollow(inFlight)) return
      const quiet = this.pausedUntil === 0 ? 0 : this.pausedUntil - this.core.ports.clock.now()
      if (quiet > 0) return this.core.timers.ensureWithin('repeat', quiet)
      const [batch] = this.queue
      if (batch === undefined) return
      const command = this.seal(batch)
      const isTakenHere = leading || !forwards
      if (isTakenHere && !this.admission.propose(command)) return this.pause()
      this.pausedUntil = 0
      this.queue.shift()
      const now = this.core.ports.clock.now()
      const { commands, bytes } = inFlight
      const departure = { at: now, commands: commands + 1, bytes: bytes + batch.length, decided: status.decided }
      const pending = { ...batch, bytes: command.bytes, command, term, leader, departure, forwarded: now }
      assert(!this.pending.has(command.sequence), 'no command is proposed twice')
      this.pending.set(command.sequence, pending)
      if (batch.bytes.length <= 4 * this.limits.commandBytes) this.spareBuffer = batch.bytes
      if (!isTakenHere) this.forward(pending)
    }
  }

  private inFlight(term: Term): InFlight<Context> {
    const all: InFlight<Context> = { commands: 0, bytes: 0, oldest: undefined, newest: undefined }
    for (const pending of this.pending.values()) {
      if (pending.term !== term && !this.core.faultModel.isByzantine) continue
      all.commands++
      all.bytes += pending.command.bytes.length
      all.oldest ??= pending
      all.newest = pending
    }
    return all
  }

  /**
   * Whether another command may be proposed before the last ones are decided. Each costs every member a sync and two
   * messages, so a batch that can still grow waits until it is as large as the command before it. Between distant
   * members, the pipeline lets it leave sooner.
   */
  private mayFollow({ commands, bytes, oldest, newest }: InFlight<Context>): boolean {
    const { engine, faultModel, status, links } = this.core
    if (isByzantineEngine(engine)) {
      if (engine.canPipeline?.(this.queue[0]?.length ?? 0) !== true) return commands === 0
      if (status.membership.voters.some((id) => links.releaseOf(id) === 'earlier')) return false
    }
    if (oldest === undefined || newest === undefined) return true
    const isGrowing = this.queue.length === 1 && (this.queue[0]?.contexts.length ?? 0) < newest.contexts.length
    if (!faultModel.isByzantine && commands < this.limits.undecided && !isGrowing) return true
    const at = this.pipeline.nextDeparture(
      newest.leader,
      oldest.departure,
      newest.departure,
      bytes,
      this.queue.length > 1,
    )
    if (at === Infinity) return false
    const wait = at - this.core.ports.clock.now()
    if (wait > 0) this.core.timers.ensureWithin('departure', wait)
    return wait <= 0
  }

  /** Proposes an empty command unless others are in flight. Its decision reveals where the log ends. */
  proposeNothing(): void {
    if (this.queue.length === 0 && this.pending.size === 0) this.open()
  }

  private seal(batch: Batch<Context>): Command {
    const bytes = this.slab.copy(batch.bytes, batch.length)
    const command = {
      origin: this.core.options.self,
      sequence: this.core.sequences.take(),
      checksum: this.core.ports.checksum(bytes),
      bytes,
    }
    return Object.freeze(command)
  }

  private forward(pending: Pending<Context>): void {
    const lowest = this.pending.keys().next().value ?? pending.command.sequence
    this.core.transmit(pending.leader, { type: 'forward', term: pending.term, lowest, command: pending.command })
  }

  /** Resends a command if its decision is overdue, since the link may have lost it or the response. */
  private forwardAgain(pending: Pending<Context>, now: Milliseconds): void {
    const { options, links, timers } = this.core
    const intervals = Math.max(1, Math.floor(pending.length / bytesPerRetry))
    const left = pending.forwarded + intervals * options.retry + roundTripsVia(this.core, pending.leader) - now
    if (left > 0) return timers.ensureWithin('repeat', left)
    // The link is still carrying what was sent at about that time.
    if (links.backlog(pending.leader) > now - pending.forwarded - options.retry / 2) return
    pending.forwarded = now
    this.forward(pending)
  }

  /** The leader has proposed this command, so it is never resent, however long its decision takes. */
  handleTaken(from: NodeId, { term, sequence }: Extract<PeerMessage<never>, { type: 'taken' }>): void {
    const pending = this.pending.get(sequence)
    if (pending?.term === term && pending.leader === from) pending.forwarded = Infinity
  }

  /** On the leader: handles a command that another member has forwarded. */
  handleForward(
    from: NodeId,
    { term, lowest, command }: Extract<PeerMessage<never>, { type: 'forward' }>,
    hasSpace: boolean,
  ): void {
    const status = this.core.status
    // Only the current leader of that term may refuse. A former leader may already have proposed an earlier copy.
    if (!status.leading || status.term !== term) return
    if (term !== this.forwardTerm) this.forwardOutcomes.clear()
    this.forwardTerm = term
    const outcomes = this.forwardOutcomes.get(from) ?? { lowest: 0, sequences: new Map<number, ForwardOutcome>() }
    this.forwardOutcomes.set(from, outcomes)
    // A delayed duplicate may carry an older value.
    outcomes.lowest = Math.max(outcomes.lowest, lowest)
    for (const sequence of outcomes.sequences.keys())
      if (sequence < outcomes.lowest) outcomes.sequences.delete(sequence)
    if (command.sequence < outcomes.lowest || command.origin !== from) return
    // The outcome stays the same for the rest of the term, however often the command is resent.
    const outcome = outcomes.sequences.get(command.sequence) ?? this.proposeForwarded(command, hasSpace)
    const isWorthConfirming = outcomes.sequences.has(command.sequence) || command.bytes.length >= confirmedBytes
    outcomes.sequences.set(command.sequence, outcome)
    // Refuse every duplicate too. The link may have dropped the last refusal, and until one arrives the command counts
    // against the origin's limit of undecided commands.
    if (outcome !== 'taken') {
      this.core.transmit(from, { type: 'refused', term, sequence: command.sequence, reason: outcome })
    } else if (isWorthConfirming) this.core.transmit(from, { type: 'taken', term, sequence: command.sequence })
  }

  private proposeForwarded(command: Command, hasSpace: boolean): ForwardOutcome {
    if (!hasSpace) return 'no-space'
    return this.admission.propose(command) ? 'taken' : 'overloaded'
  }

  /** Handles the leader's report that it did not propose this member's command, and never will. */
  handleRefusal(from: NodeId, { term, sequence, reason }: Extract<PeerMessage<never>, { type: 'refused' }>): void {
    const pending = this.pending.get(sequence)
    if (pending === undefined || pending.term !== term || pending.leader !== from) return
    this.pending.delete(sequence)
    if (reason === 'no-space') {
      // A repair would replace its empty command at once, and be refused again.
      if (pending.contexts.length === 0) this.pause()
      this.fail(pending, new Rejected('the leader has no space left on its disk', { code: 'no-space' }))
    } else {
      this.requeue([pending])
      this.pause()
    }
  }

  /** A leader refuses commands while it hands over. Its successor need not wait for that backoff to end. */
  leaderChanged(): void {
    if (this.core.options.fastFailover === true) this.pausedUntil = 0
  }

  private pause(): void {
    this.pausedUntil = this.core.ports.clock.now() + this.limits.pause
    this.core.timers.ensureWithin('repeat', this.limits.pause)
  }

  /** Called for this member's decided commands. Returns their contexts if this process's clients are still waiting. */
  decided(command: Command): readonly Context[] | undefined {
    const pending = this.pending.get(command.sequence)
    if (pending === undefined) return undefined
    assert(pending.command.checksum === command.checksum, 'a sequence number is never reused for another command')
    this.pending.delete(command.sequence)
    if (this.core.faultModel.isByzantine) this.requeueLost((other) => other.command.sequence < command.sequence)
    this.recordTimings(pending)
    this.pipeline.decided(pending.leader, pending.departure, this.timings.decided)
    this.operations -= pending.contexts.length
    this.bytes -= pending.length - 4 * pending.contexts.length
    return pending.contexts.length === 0 ? undefined : pending.contexts
  }

  private recordTimings({ deadline, departure, contexts, length }: Pending<Context>): void {
    const { timings } = this
    timings.opened = deadline - this.limits.patience
    timings.proposed = departure.at
    timings.decided = this.core.ports.clock.now()
    timings.operations = contexts.length
    timings.bytes = length - 4 * contexts.length
  }

  /**
   * Called when an entry of `term` is decided. Undecided commands of earlier terms are now lost, so they are requeued.
   */
  termDecided(term: Term): void {
    if (this.core.faultModel.isByzantine) return
    this.requeueLost((pending) => pending.term < term)
  }

  private requeueLost(isLost: (pending: Pending<Context>) => boolean): void {
    const lost = [...this.pending.values()].filter(isLost)
    if (lost.length === 0) return
    for (const pending of lost) this.pending.delete(pending.command.sequence)
    this.requeue(lost)
  }

  private requeue(lost: readonly Pending<Context>[]): void {
    // A proposed command's bytes are shared and may still be waiting for the disk, so they must not be modified.
    const batches = lost.map((pending) => ({ ...pending, bytes: pending.bytes.slice() }))
    this.queue.unshift(...batches.filter((batch) => batch.contexts.length > 0))
    // Refusals arrive one by one, which would reverse the order.
    this.queue.sort((a, b) => a.deadline - b.deadline)
  }

  /** Called when a snapshot has replaced the state. This member cannot tell which commands in flight it includes. */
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
   * Called periodically. Resends commands that the links may have dropped, and fails operations that have timed out.
   * Returns true if any are left.
   */
  repeat(now: Milliseconds): boolean {
    const { term, leading } = this.core.status
    for (const pending of this.pending.values()) {
      if (pending.deadline <= now && pending.contexts.length > 0) {
        this.fail(
          pending,
          new Unknown('timed out: the operation may have been applied, or may still be', { code: 'timeout' }),
        )
      }
      const isForwarded = !leading && pending.term === term && pending.leader !== this.core.options.self
      if (isForwarded && pending.forwarded < Infinity) this.forwardAgain(pending, now)
    }
    while (this.queue[0] !== undefined && this.queue[0].deadline <= now) {
      const batch = this.queue.shift()
      if (batch !== undefined)
        this.fail(
          batch,
          new Rejected('no leader accepted the operation in time: it was not applied', { code: 'no-leader' }),
        )
    }
    return this.queue.length > 0 || this.pending.size > 0
  }

  /** Fails all operations, because the member has halted. */
  stop(): void {
    for (const batch of this.queue.splice(0))
      this.fail(batch, new Rejected('the member is stopping', { code: 'stopping' }))
    for (const pending of this.pending.values()) {
      this.fail(pending, new Unknown('the member stopped before the response arrived', { code: 'stopping' }))
    }
    this.pending.clear()
  }

  private fail(batch: Batch<Context>, error: Failure): void {
    this.operations -= batch.contexts.length
    this.bytes -= batch.length - 4 * batch.contexts.length
    for (const context of batch.contexts) {
      this.core.counters.proposalsFailed++
      this.core.fail(context, error)
    }
    batch.contexts = []
    batch.length = 0
    assert(this.operations >= 0, 'no operation is answered twice')
  }
}
