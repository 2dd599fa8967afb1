import { isByzantineEngine, membersOf, Rejected, Unknown } from '../../core/index.ts'
import type { Command, EngineStatus, Failure, Halt, Index, MembershipChange, NodeId } from '../../core/index.ts'
import type { MachineContext, MachineState, Operation, Outcome } from '../../machine/index.ts'
import { isHealthy } from '../../member/index.ts'
import type { Member, MemberDescription, MembershipChanged } from '../../member/index.ts'
import { Alarm } from './alarm.ts'
import type { CatchUp } from './catch-up.ts'
import type { MemberHost } from './member-host.ts'
import { nameIn } from './names.ts'
import { OperationEncoder } from './operation-encoder.ts'
import type { Signals } from './signals.ts'
import type { ReplicaState } from './states.ts'
import { Waits } from './waits.ts'

/** A member with any engine. */
export type MachineMember = Member<unknown, unknown, MachineContext>

/**
 * The result of an applied operation. `outcome` is undefined if the command's session has expired. `session` is the ID
 * of the newest session, which matters only to an operation that has just opened one.
 */
export interface Applied {
  readonly outcome: Outcome | undefined
  readonly session: number
}

/** Converts the failure of an operation that has no side effects into a `Rejected`, which is safe to retry. */
export function asRejected({ message, detail }: Failure): Rejected {
  return new Rejected(message, { code: detail.code === 'stopping' ? 'stopping' : 'no-leader' })
}

const nothing = (): void => undefined

/**
 * Wraps this process's `Member` for the other parts of `replicate`. The member itself is synchronous and uses
 * callbacks. This class offers promises instead, and each of them settles even if the member stops without responding.
 * A failure is returned, not thrown: `Rejected` if the operation had no effect, and `Unknown` if it may have had one.
 *
 * Code that gives the member work must run as one of the member's events: pass it to `enter`. The methods here that
 * return a promise do that themselves. If another method needs it, its comment says so.
 */
export class LocalMember {
  readonly self: NodeId
  readonly electionTimeout: number
  readonly enter: MemberHost['enter']
  readonly now: MemberHost['now']
  private readonly member: MachineMember
  private readonly machine: Pick<MachineState, 'rules'>
  private readonly host: MemberHost
  private readonly catchUp: Pick<CatchUp, 'markCaughtUp'>
  /** A _call_ is a request to the member whose promise has not settled yet. This has each call's `settle` function. */
  private readonly calls = new Set<(failure: Failure) => void>()
  private readonly waits: Waits
  private readonly encoder = new OperationEncoder()
  /** Why the member has stopped. Undefined while it is running. */
  private stopReason: string | undefined

  constructor(
    member: MachineMember,
    machine: LocalMember['machine'],
    host: MemberHost,
    signals: Signals,
    state: ReplicaState,
    catchUp: LocalMember['catchUp'],
  ) {
    this.member = member
    this.machine = machine
    this.host = host
    this.catchUp = catchUp
    this.self = member.options.self
    this.electionTimeout = member.options.electionTimeout
    this.enter = host.enter
    this.now = host.now
    this.waits = new Waits(host)

    // Any of these signals may make a condition of `waitFor` true.
    const { statusChanged, healthChanged, votesChanged, progressed, migrated, replaced } = signals
    for (const signal of [state.changed, statusChanged, healthChanged, votesChanged, progressed, migrated, replaced])
      signal.on(this.waits.checkSoon)
  }

  /** Returns an alarm, with which `work` can be scheduled. Once the member has stopped, the work no longer runs. */
  alarm(work: () => void): Alarm {
    return new Alarm(this.host, () => {
      if (this.stopReason === undefined) work()
    })
  }

  // What the member knows about itself and its peers

  get status(): EngineStatus {
    return this.member.status
  }

  get applied(): Index {
    return this.member.applied
  }

  /** Under PBFT, the log entries that any member has proposed, and that this one has received but not yet applied. */
  unappliedEntries(): readonly Command[] {
    const { engine, applied } = this.member
    return isByzantineEngine(engine) ? (engine.unappliedCommands?.(applied) ?? []) : []
  }

  /** Under PBFT, gives the primary time for a client's input of this size, which no member has proposed yet. */
  expectEntry(bytes: number): void {
    const { engine } = this.member
    if (isByzantineEngine(engine)) engine.expectCommand?.(bytes)
  }

  /** Counts the member's starts: 1 in its first incarnation, and 0 before it has read its directory. */
  incarnation(): number {
    // The member numbers its proposals. Such a number is (the count of its starts) × 2^32 + (a counter).
    return Math.floor(this.member.nextSequence() / 2 ** 32)
  }

  isUnreachable(peer: NodeId): boolean {
    return this.member.health.view().members.some(({ id, condition }) => id === peer && condition === 'unreachable')
  }

  /** Whether the peer is connected, and has responded within the last few election timeouts. */
  linkTo(peer: NodeId): 'working' | 'silent' | 'closed' {
    if (!this.member.core.links.isConnected(peer)) return 'closed'
    return this.member.health.peers.isSilent(peer) ? 'silent' : 'working'
  }

  /** The members that are down or unhealthy. */
  unhealthy(): NodeId[] {
    return this.member.health.view().members.flatMap(({ id, condition }) => (isHealthy(condition) ? [] : id))
  }

  /** Whether the other initial members have yet to accept this one. */
  get isJoining(): boolean {
    return this.member.phase === 'joining'
  }

  /** Whether this is the first start of an initial member, which has no history. */
  get isNewCluster(): boolean {
    return nameIn(this.self) === this.self && this.incarnation() === 1
  }

  // Giving the member work

  /** Publishes this member's name, addresses and features to its peers. Call it inside `enter`, or before it opens. */
  publish(description: MemberDescription): void {
    this.member.publish(description)
  }

  // The member responds to a request by calling one callback of its _context_: `applied` for an operation, `readable`
  // for a read, or `failed`. Either success shows that the member has caught up.

  /** Proposes an operation, and waits until this member has applied it. */
  async submit(operation: Operation): Promise<Applied | Failure> {
    return this.call<Applied>((settle) => {
      this.send(operation, {
        applied: (outcome, session) => {
          this.catchUp.markCaughtUp()
          settle({ outcome, session })
        },
        readable: nothing,
        failed: settle,
      })
    })
  }

  /**
   * Submits an operation without a promise, and returns its size in bytes. Call it inside `enter`. If the member
   * stops, `context` may get no response.
   */
  send(operation: Operation, context: MachineContext): number {
    const bytes = this.encoder.encode(operation, this.machine.rules)
    this.member.submit(bytes, context)
    return bytes.length
  }

  /** Like `send`, but for an operation that completes an earlier call. A member that is closing still accepts it. */
  sendAccepted(operation: Operation, context: MachineContext): number {
    const bytes = this.encoder.encode(operation, this.machine.rules)
    this.member.submitAccepted(bytes, context)
    return bytes.length
  }

  /** Sends a message to a peer's replica, outside the log. Returns false if it was not sent. Call it inside `enter`. */
  sendToPeer(peer: NodeId, bytes: Uint8Array): boolean {
    return this.member.sendToHost(peer, bytes)
  }

  /** Like `sendToPeer`, to all other members. */
  sendToPeers(bytes: Uint8Array): void {
    for (const id of membersOf(this.status.membership)) if (id !== this.self) this.sendToPeer(id, bytes)
  }

  /** On the leader: tells the peer of the latest commits as early as possible. Call it inside `enter`. */
  sendNewsNow(peer: NodeId): void {
    this.member.core.deferredMessages.sendNow(peer)
  }

  /** Keeps the member from taking silence for a failure, for this long from now. See `ExpectedSilence`. */
  expectSilence(milliseconds: number): void {
    this.member.core.silence.expect(milliseconds)
  }

  /**
   * Makes the member run a tick soon. Just before it proposes that tick's operations, it calls `OnLeader.endTick`,
   * which may submit more. Call it inside `enter`.
   */
  requestTick(): void {
    this.member.scheduleFlush()
  }

  /** Whether an operation from `send` is still in the member's queue, where it is dropped if its caller gives up. */
  isQueued(context: MachineContext): boolean {
    return this.member.proposals.isQueued(context)
  }

  /**
   * Waits until the state is recent enough for a linearizable read, and returns what `select` returns at that moment.
   */
  async read<State>(select: () => State): Promise<{ readonly state: State } | Failure> {
    return this.call<{ readonly state: State }>((settle) => {
      this.member.read({
        applied: nothing,
        readable: () => {
          this.catchUp.markCaughtUp()
          settle({ state: select() })
        },
        failed: settle,
      })
    })
  }

  async change(changes: readonly MembershipChange[]): Promise<MembershipChanged | Failure> {
    return this.call<MembershipChanged>((settle) => this.member.change(changes, settle))
  }

  /** Resolves with true once the condition holds, or with false at the time `until` or when the member stops. */
  async waitFor(condition: () => boolean, until: number): Promise<boolean> {
    return this.waits.add(condition, until)
  }

  /** Runs `ask` inside the member, and waits until it calls `settle`, or the member stops. */
  async call<Answer>(ask: (settle: (answer: Answer | Failure) => void) => void): Promise<Answer | Failure> {
    const { refusal } = this
    if (refusal !== undefined) return refusal

    const response = await new Promise<Answer | Failure>((resolve) => {
      const settle = (answer: Answer | Failure): void => {
        this.calls.delete(settle)
        resolve(answer)
      }
      this.calls.add(settle)
      this.enter(() => ask(settle))
    })
    return this.explained(response)
  }

  get callsInFlight(): number {
    return this.calls.size
  }

  /** Whether no call is in flight, and nobody is in `waitFor`. */
  get isIdle(): boolean {
    return this.calls.size === 0 && this.waits.isEmpty
  }

  /** Makes the member stop by itself. Call it inside `enter`. */
  halt(reason: Halt): void {
    this.member.halt(reason)
  }

  // Stopping, in two steps
  //
  // 1. The member begins to close. It rejects new work with `closingRefusal`, but completes the calls in flight.
  // 2. The member has stopped, and `end` is called. The remaining calls fail, and new ones get `refusal`.

  /** The error for new calls once the member has begun to close. Undefined before that. */
  get closingRefusal(): Rejected | undefined {
    return this.member.refusal
  }

  /** The error for new calls once the member has stopped. Undefined before that. */
  get refusal(): Rejected | undefined {
    return this.stopReason === undefined ? undefined : new Rejected(this.stopReason, { code: 'stopping' })
  }

  /**
   * Puts the real reason into a failure with the code `stopping`, and returns any other answer unchanged. A member that
   * halts fails its calls before it reports why, so their own messages lack the reason.
   */
  explained<Answer>(answer: Answer | Failure): Answer | Failure {
    const why = this.stopReason
    if (why === undefined) return answer

    const isFailure = answer instanceof Rejected || answer instanceof Unknown
    if (!isFailure || answer.detail.code !== 'stopping') return answer
    return answer instanceof Rejected ? new Rejected(why, { code: 'stopping' }) : new Unknown(why, { code: 'stopping' })
  }

  /** Fails all calls in flight, and all later ones, with the message `why`. */
  end(why: string): void {
    this.stopReason ??= why
    this.waits.end()
    for (const settle of this.calls) settle(new Unknown(why, { code: 'stopping' }))
  }
}
