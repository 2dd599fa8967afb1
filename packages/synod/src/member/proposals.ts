import {
  assert,
  isByzantineEngine,
  Rejected,
  Unknown,
  type Command,
  type Failure,
  type Milliseconds,
  type NodeId,
  type Term,
} from '../core/index.ts'
import { Admission } from './admission.ts'
import { FlightWindow, type Flight } from './flight-window.ts'
import type { MemberCore } from './member-core.ts'
import type { CommandTimings } from './member-parts.ts'
import { lengthBytes } from './operation-queue.ts'
import type { ProposalLimits } from './options.ts'
import type { PeerMessage } from './peer-messages.ts'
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
>

/** Every release and every engine can replicate an operation of this size. */
export const defaultOperationBytes: number = 14 * 1024 * 1024

/** A large command takes long to arrive and to be stored. Its resend waits one retry interval per this many bytes. */
const bytesPerRetry = 4 * 1024 * 1024

/** The leader confirms a forwarded command of at least this size. A smaller one is confirmed only if it is resent. */
const confirmedBytes = 32 * 1024

/** A Byzantine engine decides a command in this many steps, each with a message delay and a sync. */
const byzantinePhases = 3

/** On a congested path, a member has this many times as many commands in flight. */
const congestedSplit = 3

/** A command that was proposed or forwarded, and is not decided yet. */
interface Pending<Context> {
  /** The command's operations and their callers. Undefined once they were answered, requeued or have timed out. */
  draft: Draft<Context> | undefined
  readonly command: Command
  /** The term whose leader is to propose the command. */
  readonly term: Term
  readonly leader: NodeId
  /** The measurements for `Pipeline`, from when the command was given to the engine or sent to the leader. */
  readonly departure: Departure
  /** The measurements for `FlightWindow`, from the same moment. */
  readonly flight: Flight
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

/** What the leader has done with the commands that one member forwarded in the current term. */
interface ForwardOutcomes {
  /** The origin already knows the outcomes of all sequences below this one. */
  lowest: number
  readonly sequences: Map<number, ForwardOutcome>
}

/**
 * Tracks the writes of this member's clients until each is decided or known to be lost.
 *
 * `submit` queues an operation. At the end of the tick, `flush` batches the queued operations into a command, which is
 * one log entry. A leader gives the command to its engine, and a follower forwards it to the leader. When the command
 * is decided, the apply loop calls `decided` to learn which clients wait for it.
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
  private readonly queue: ProposalQueue<Context>
  /** Proposed commands by sequence, in the order in which they were proposed. */
  private readonly pending = new Map<number, Pending<Context>>()
  private readonly pipeline: Pipeline
  private readonly admission: Admission
  private readonly window = new FlightWindow()
  private readonly syncTime: () => Milliseconds
  /** The operations in `pending` that wait for a response. */
  private readonly proposed = { count: 0, bytes: 0 }
  /** This member's command that the state machine is applying. */
  private applying: Pending<Context> | undefined
  /** Set by `proposeNothing`, until a command has been proposed. */
  private wantsEmptyCommand = false
  /** On the leader: the final outcomes of the commands that each origin forwarded in `forwardTerm`. */
  private readonly forwardOutcomes = new Map<NodeId, ForwardOutcomes>()
  private forwardTerm: Term = 0
  /**
   * Nothing is proposed before this time. After a refusal, the member that refused may need a moment to learn who
   * leads.
   */
  private pausedUntil: Milliseconds = 0

  /** `syncTime` returns how long this member's recent syncs took. */
  constructor(core: Core<Context>, syncTime: () => Milliseconds) {
    this.core = core
    this.syncTime = syncTime
    this.limits = core.options.proposals
    this.pipeline = new Pipeline(core, () => this.outstanding)
    this.admission = new Admission(core)
    this.queue = new ProposalQueue(core, (bytes, batches) => this.pipeline.isTooLarge(bytes, batches))
  }

  /** Number of operations that wait for a response. */
  get outstanding(): number {
    return this.queue.count + this.proposed.count
  }

  /** Whether this client operation is in no command yet. If its caller gives up now, it will never be applied. */
  isQueued(context: Context): boolean {
    return this.queue.includes(context)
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

    if (this.queue.push(operation, context, this.core.ports.clock.now(), this.proposed)) return undefined

    this.core.counters.proposalsShed++
    return new Rejected('too many operations are in flight: try again later', { code: 'overloaded' })
  }

  /** Called once per tick. Proposes the waiting commands, or forwards them to the leader. */
  flush(): void {
    if (this.queue.count === 0 && !this.wantsEmptyCommand) return

    let mayContinue = true
    while (mayContinue) mayContinue = this.proposeNext()
    this.queue.rejectDropped(this.core.ports.clock.now())
  }

  /** Proposes or forwards one command, if the limits allow it. Returns true if another may follow at once. */
  private proposeNext(): boolean {
    const { options, status, faultModel, ports, applyTime } = this.core
    // A Byzantine engine takes commands on every member, and passes them to its leader itself.
    const forwards = !faultModel.isByzantine
    const { leading, term } = status
    const leader = forwards ? status.leader : options.self
    if (leader === undefined) return false

    const inFlight = this.inFlight(term)
    const now = ports.clock.now()
    const windowBytes = this.window.size(now, this.unavoidableLatency(leader), this.queue.meanOperationBytes)
    const commandBytes = Math.min(this.limits.commandBytes, windowBytes / this.commandsPerWindow(now))

    // Stop once both the number of commands and the bytes in flight have reached their limits.
    if (inFlight.commands >= this.limits.undecided && inFlight.bytes >= windowBytes) return false

    if (!this.mayProposeAnother(inFlight, commandBytes, now)) return false
    if (now < this.pausedUntil) {
      this.core.timers.ensureWithin('repeat', this.pausedUntil - now)
      return false
    }

    const draft = this.queue.take(now, commandBytes)
    if (draft.contexts.length === 0 && !this.wantsEmptyCommand) return false

    const command = this.createCommand(draft.bytes)
    const isProposedHere = leading || !forwards
    if (isProposedHere && !this.admission.propose(command)) {
      this.queue.putBack(draft)
      this.pause()
      return false
    }
    this.wantsEmptyCommand = false

    const bytes = inFlight.bytes + draft.bytes.length
    const departure = { at: now, commands: inFlight.commands + 1, bytes, decided: status.decided }
    const flight = this.window.depart(now, bytes, applyTime.total)
    const pending = { draft, command, term, leader, departure, flight, forwarded: now }
    assert(!this.pending.has(command.sequence), 'no command is proposed twice')
    this.pending.set(command.sequence, pending)
    this.proposed.count += draft.contexts.length
    this.proposed.bytes += operationBytesOf(draft)

    if (!isProposedHere) this.forward(pending)
    return this.queue.count > 0
  }

  /**
   * A command occupies one link or disk at a time. A tight window keeps all of them busy only if it is split into more
   * commands. A Byzantine engine takes large commands one by one.
   */
  private commandsPerWindow(now: Milliseconds): number {
    if (this.core.faultModel.isByzantine) return 1
    return this.window.isCongested(now) ? congestedSplit * this.limits.undecided : this.limits.undecided
  }

  /** The latency that the round trips and this member's own disk explain. */
  private unavoidableLatency(leader: NodeId): Milliseconds {
    const phases = this.core.faultModel.isByzantine ? byzantinePhases : 1
    return phases * (this.syncTime() + roundTripsVia(this.core, leader))
  }

  private inFlight(term: Term): InFlight<Context> {
    const inFlight: InFlight<Context> = { commands: 0, bytes: 0, oldest: undefined, newest: undefined }
    for (const pending of this.pending.values()) {
      if (pending.term !== term && !this.core.faultModel.isByzantine) continue
      inFlight.commands++
      inFlight.bytes += pending.command.bytes.length
      inFlight.oldest ??= pending
      inFlight.newest = pending
    }
    return inFlight
  }

  /**
   * Whether another command may be proposed before the last ones are decided. Each costs every member a sync and two
   * messages, so a batch that can still grow waits until it is as large as the command before it. Between distant
   * members, the pipeline lets it leave sooner.
   */
  private mayProposeAnother(
    { commands, bytes, oldest, newest }: InFlight<Context>,
    commandBytes: number,
    now: Milliseconds,
  ): boolean {
    const { engine, faultModel, status, links } = this.core
    if (isByzantineEngine(engine)) {
      if (engine.canPipeline?.(this.queue.nextBytes) !== true) return commands === 0
      // A release from before pipelining cannot take part in it, so nothing is added to the commands in flight.
      if (status.membership.voters.some((id) => links.releaseOf(id) === 'earlier')) return false
    }

    if (oldest === undefined || newest === undefined) return true

    const isFull = this.queue.exceeds(commandBytes)
    const isGrowing = !isFull && this.queue.count < countSubmitted(newest)
    const commandsMax = isFull ? this.commandsPerWindow(now) : this.limits.undecided
    if (!faultModel.isByzantine && commands < commandsMax && !isGrowing) return true

    // Otherwise the command leaves early only if the distance or slow disks make that worthwhile.
    const atForLinks = this.pipeline.nextDeparture(newest.leader, oldest.departure, newest.departure, bytes, isFull)
    const atForDisks = this.pipeline.nextDepartureForSlowDisks(oldest.departure, newest.departure, bytes)
    const at = Math.min(atForLinks, atForDisks)
    // Infinity means that the command must wait for a decision.
    if (at === Infinity) return false

    const wait = at - now
    if (wait > 0) this.core.timers.ensureWithin('departure', wait)
    return wait <= 0
  }

  /** Proposes an empty command unless others are in flight. Its decision reveals where the log ends. */
  proposeNothing(): void {
    if (this.queue.count === 0 && this.pending.size === 0) this.wantsEmptyCommand = true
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

  private forward(pending: Pending<Context>): void {
    // The oldest command that is still pending. The leader may forget its outcomes for all earlier ones.
    const lowest = this.pending.keys().next().value ?? pending.command.sequence
    this.core.transmit(pending.leader, { type: 'forward', term: pending.term, lowest, command: pending.command })
  }

  /** Resends a command if its decision is overdue, since the link may have lost it or the response. */
  private resendIfOverdue(pending: Pending<Context>, now: Milliseconds): void {
    const { options, links, timers } = this.core
    const intervals = Math.max(1, Math.floor(pending.command.bytes.length / bytesPerRetry))
    const untilDue = pending.forwarded + intervals * options.retry + roundTripsVia(this.core, pending.leader) - now
    if (untilDue > 0) {
      timers.ensureWithin('repeat', untilDue)
      return
    }

    // The link is still carrying what was sent at about the same time as this command, so the command is probably not
    // lost. `backlog` is how long the link's oldest message has been in transit.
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

    const outcomes = this.forwardOutcomesOf(from, term, lowest)

    // Ignore a late duplicate whose outcome the origin already knows, and a command that is not the sender's own.
    if (command.sequence < outcomes.lowest || command.origin !== from) return

    // The outcome stays the same for the rest of the term, however often the command is resent.
    const outcome = outcomes.sequences.get(command.sequence) ?? this.proposeForwarded(command, hasSpace)
    const isWorthConfirming = outcomes.sequences.has(command.sequence) || command.bytes.length >= confirmedBytes
    outcomes.sequences.set(command.sequence, outcome)

    // Refuse every duplicate too. The link may have dropped the last refusal, and until one arrives the command counts
    // against the origin's limit of undecided commands.
    if (outcome !== 'taken') {
      this.core.transmit(from, { type: 'refused', term, sequence: command.sequence, reason: outcome })
    } else if (isWorthConfirming) {
      this.core.transmit(from, { type: 'taken', term, sequence: command.sequence })
    }
  }

  /** Returns the outcomes for one origin, without those of earlier terms and those below `lowest`. */
  private forwardOutcomesOf(origin: NodeId, term: Term, lowest: number): ForwardOutcomes {
    if (term !== this.forwardTerm) this.forwardOutcomes.clear()
    this.forwardTerm = term

    const outcomes = this.forwardOutcomes.get(origin) ?? { lowest: 0, sequences: new Map<number, ForwardOutcome>() }
    this.forwardOutcomes.set(origin, outcomes)

    // A delayed duplicate may carry an older value.
    outcomes.lowest = Math.max(outcomes.lowest, lowest)
    for (const sequence of outcomes.sequences.keys())
      if (sequence < outcomes.lowest) outcomes.sequences.delete(sequence)
    return outcomes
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
      // Pause after an empty command. It comes from a repair, which would propose another at once and be refused again.
      if (countSubmitted(pending) === 0) this.pause()
      this.fail(pending, new Rejected('the leader has no space left on its disk', { code: 'no-space' }))
    } else {
      this.requeue(pending)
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

    const now = this.core.ports.clock.now()
    const draft = this.release(pending)
    this.pipeline.decided(pending.leader, pending.departure, now)
    if (draft === undefined || draft.contexts.length === 0) return undefined

    this.applying = pending
    this.recordTimings(draft, pending.departure, now)
    this.queue.decided(draft, pending.departure.at, now)
    return draft.contexts
  }

  private recordTimings(draft: Draft<Context>, departure: Departure, now: Milliseconds): void {
    const { timings } = this
    const { arrivals, internalStart, clientStart } = draft
    timings.opened = Math.min(arrivals[internalStart.index] ?? now, arrivals[clientStart.index] ?? now)
    timings.proposed = departure.at
    timings.decided = now
    timings.operations = draft.contexts.length
    timings.bytes = operationBytesOf(draft)
  }

  /** Called when the state machine has applied a command of any member, which took it `duration`. */
  applied(commandBytes: number, duration: Milliseconds): void {
    const { ports, status, applyTime } = this.core
    const pending = this.applying
    this.applying = undefined
    this.window.applied(commandBytes)
    // The time that an election took says nothing about the load.
    if (pending === undefined || pending.term !== status.term) return

    const now = ports.clock.now()
    const { shedding } = this.queue
    const unavoidable = this.unavoidableLatency(pending.leader)
    this.window.measureCost(this.timings.operations, duration)
    shedding.measured(now - pending.departure.at)
    this.window.landed(pending.flight, now, applyTime.total, unavoidable, shedding.isActive(now))
  }

  /**
   * Called when an entry of `term` is decided. Undecided commands of earlier terms are now lost, so they are requeued.
   */
  termDecided(term: Term): void {
    if (this.core.faultModel.isByzantine) return
    this.requeueLost((pending) => pending.term < term)
  }

  private requeueLost(isLost: (pending: Pending<Context>) => boolean): void {
    for (const pending of this.pending.values()) {
      if (!isLost(pending)) continue
      this.pending.delete(pending.command.sequence)
      this.requeue(pending)
    }
  }

  private requeue(lost: Pending<Context>): void {
    const draft = this.release(lost)
    if (draft !== undefined) this.queue.putBack(draft)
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
   * Called periodically. Resends commands that the links may have dropped, and fails the operations whose deadline is
   * `expired` or earlier. Returns true if any are left.
   */
  repeat(now: Milliseconds, expired: Milliseconds = now): boolean {
    const { term, leading } = this.core.status
    for (const pending of this.pending.values()) {
      const hasTimedOut = pending.departure.at + this.limits.patience <= expired
      if (hasTimedOut && pending.draft !== undefined) {
        this.fail(
          pending,
          new Unknown('timed out: the operation may have been applied, or may still be', { code: 'timeout' }),
        )
      }

      const isForwarded = !leading && pending.term === term && pending.leader !== this.core.options.self
      if (isForwarded && pending.forwarded < Infinity) this.resendIfOverdue(pending, now)
    }

    this.queue.dropOverdue(now)
    this.queue.rejectDropped(now)
    return this.queue.count > 0 || this.pending.size > 0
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
    const contexts = this.release(pending)?.contexts ?? []
    for (const context of contexts) {
      this.core.counters.proposalsFailed++
      this.core.fail(context, error)
    }
  }

  /** Takes the operations out of a command, so that none gets a second response. */
  private release(pending: Pending<Context>): Draft<Context> | undefined {
    const { draft } = pending
    if (draft === undefined) return undefined

    pending.draft = undefined
    this.proposed.count -= draft.contexts.length
    this.proposed.bytes -= operationBytesOf(draft)
    assert(this.proposed.count >= 0, 'no operation is answered twice')
    return draft
  }
}

function operationBytesOf({ bytes, contexts }: Draft<unknown>): number {
  return bytes.length - lengthBytes * contexts.length
}

/** The number of operations that wait for a command, without the preface that the host adds to each command. */
function countSubmitted({ draft }: Pending<unknown>): number {
  return draft === undefined ? 0 : draft.contexts.length - draft.internalStart.index
}
