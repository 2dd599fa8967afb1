import { Rejected, Unknown, Writer } from '../core/index.ts'
import type { EngineStatus, Failure, Index, MembershipChange, NodeId } from '../core/index.ts'
import { writeOperation } from '../machine/index.ts'
import type { MachineContext, MachineState, Operation, Outcome } from '../machine/index.ts'
import { conditions, isHealthy } from '../member/index.ts'
import type { Member, MemberDescription, MembershipChanged } from '../member/index.ts'
import { Alarm } from './alarm.ts'
import type { MemberHost } from './member-host.ts'
import { nameIn } from './names.ts'
import type { Signals } from './signals.ts'
import type { ReplicaState } from './states.ts'
import { membersWithout } from './upgrade/features.ts'
import { Waits } from './waits.ts'

/** A member with any engine. */
export type MachineMember = Member<unknown, unknown, MachineContext>

/** The result of an applied operation. `outcome` is undefined if its session has expired. */
export interface Applied {
  readonly outcome: Outcome | undefined
  readonly session: number
}

/** Converts the failure of an operation that has no side effects into a `Rejected`, which is safe to retry. */
export function asRejected({ message, detail }: Failure): Rejected {
  return new Rejected(message, { code: detail.code === 'stopping' ? 'stopping' : 'no-leader' })
}

/** In election timeouts. The engine gives up a transfer of leadership after one, and an election may follow. */
const transferTimeout = 5

const nothing = (): void => undefined

/**
 * The member as the parts of `replicate` use it: from outside, with promises. Each promise settles, even if the member
 * stops without responding. A failure is returned as `Rejected` or `Unknown`, and not thrown.
 *
 * The member itself is synchronous and uses callbacks. Code runs _inside_ it during `enter` and during its callbacks.
 */
export class LocalMember {
  readonly self: NodeId
  readonly electionTimeout: number
  readonly enter: MemberHost['enter']
  readonly now: MemberHost['now']
  private readonly member: MachineMember
  private readonly machine: Pick<MachineState, 'rules'>
  private readonly host: MemberHost
  private readonly signals: Signals
  /** Settles each call in flight. */
  private readonly calls = new Set<(failure: Failure) => void>()
  private readonly waits: Waits
  private readonly out = new Writer(1024)
  /** A view of the last operation in `out`, and the buffer that `out` had then. */
  private written: Uint8Array = new Uint8Array(0)
  private writtenTo: Uint8Array | undefined
  /** Why the member has stopped. Undefined while it is running. */
  private stopped: string | undefined

  constructor(
    member: MachineMember,
    machine: LocalMember['machine'],
    host: MemberHost,
    signals: Signals,
    state: ReplicaState,
  ) {
    this.member = member
    this.machine = machine
    this.host = host
    this.signals = signals
    this.self = member.options.self
    this.electionTimeout = member.options.electionTimeout
    this.enter = host.enter
    this.now = host.now
    this.waits = new Waits(host)

    // The conditions of `waitFor` depend on these.
    const { statusChanged, healthChanged, votesChanged, progressed, migrated, replaced } = signals
    for (const signal of [state.changed, statusChanged, healthChanged, votesChanged, progressed, migrated, replaced])
      signal.on(this.waits.check)
  }

  /** Returns an alarm for work that ends when the member stops. */
  alarm(work: () => void): Alarm {
    return new Alarm(this.host, () => {
      if (this.stopped === undefined) work()
    })
  }

  get status(): EngineStatus {
    return this.member.status
  }

  get applied(): Index {
    return this.member.applied
  }

  /** Counts the member's starts: 1 in its first run, and 0 before it has read its directory. */
  incarnation(): number {
    // The count is the part of the member's sequence numbers above their lowest 32 bits.
    return Math.floor(this.member.nextSequence() / 2 ** 32)
  }

  /** Whether no peer is known to run a release that ignores this type of note. */
  peersRespondTo(type: 'compare' | 'clock'): boolean {
    return membersWithout(type, this.status.committedMembership).every((member) => member === this.self)
  }

  isUnreachable(peer: NodeId): boolean {
    return this.member.health.view().members.some(({ id, condition }) => id === peer && condition === 'unreachable')
  }

  /** The members that are down or unhealthy. */
  unhealthy(): NodeId[] {
    return this.member.health.view().members.flatMap(({ id, condition }) => (isHealthy(condition) ? [] : id))
  }

  /** Whether a connected peer runs a build of level 0. Its handshake shows that before its metadata does. */
  greetedAsEarliest(peer: NodeId): boolean {
    return this.member.core.links.releaseOf(peer) === 'earlier'
  }

  /** Whether the other initial members have yet to accept this one. */
  get isJoining(): boolean {
    return this.member.phase === 'joining'
  }

  /** Whether this is the first start of an initial member, which has no history. */
  get isNewCluster(): boolean {
    // Only an initial member's ID is just its name.
    return nameIn(this.self) === this.self && this.incarnation() === 1
  }

  /** Call it inside `enter`, or before the member opens. */
  publish(description: MemberDescription): void {
    this.member.publish(description)
  }

  /** Number of calls in flight. */
  get count(): number {
    return this.calls.size
  }

  /** Whether no call is in flight, and nobody is in `waitFor`. */
  get isIdle(): boolean {
    return this.calls.size === 0 && this.waits.isEmpty
  }

  /** The error for new calls once the member has stopped. Undefined while it is running. */
  get refusal(): Rejected | undefined {
    return this.stopped === undefined ? undefined : new Rejected(this.stopped, { code: 'stopping' })
  }

  /** The error with which the member fails new operations. Unlike `refusal`, it is set as soon as `close` is called. */
  get memberRefusal(): Rejected | undefined {
    return this.member.refusal
  }

  /** Proposes an operation, and waits until this member has applied it. */
  async submit(operation: Operation): Promise<Applied | Failure> {
    return this.call<Applied>((settle) => {
      this.send(operation, {
        applied: (outcome, session) => {
          this.signals.completed.emit()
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
    const bytes = this.encode(operation)
    this.member.submit(bytes, context)
    return bytes.length
  }

  /** Like `send`, for an operation that completes a call in flight. A member that is closing still takes it. */
  sendAccepted(operation: Operation, context: MachineContext): number {
    const bytes = this.encode(operation)
    this.member.submitAccepted(bytes, context)
    return bytes.length
  }

  /** The result is valid until the next call. */
  private encode(operation: Operation): Uint8Array {
    const { out } = this
    out.reset()
    writeOperation(operation, this.machine.rules, out)

    // Creating a view costs about as much as writing a small command, and commands often have the same length.
    const isSameView = this.written.length === out.length && this.writtenTo === out.control
    if (!isSameView) {
      this.writtenTo = out.control
      this.written = out.control.subarray(0, out.length)
    }
    return this.written
  }

  /** Sends a message to a peer's replica, outside the log. Returns false if it was not sent. Call it inside `enter`. */
  sendToPeer(peer: NodeId, bytes: Uint8Array): boolean {
    return this.member.sendToHost(peer, bytes)
  }

  /** Lets the member emit `proposing` soon. Call it inside `enter`. */
  requestTick(): void {
    this.member.scheduleFlush()
  }

  /** Whether a command that was sent is still in the member's queue, from which it is dropped if its caller gives up. */
  isQueued(context: MachineContext): boolean {
    return this.member.proposals.isQueued(context)
  }

  /** Calls `state` at the moment when the state is recent enough for a linearizable read. */
  async read<State>(state: () => State): Promise<{ readonly state: State } | Failure> {
    return this.call<{ readonly state: State }>((settle) => {
      this.member.read({
        applied: nothing,
        readable: () => {
          this.signals.completed.emit()
          settle({ state: state() })
        },
        failed: settle,
      })
    })
  }

  async change(changes: readonly MembershipChange[]): Promise<MembershipChanged | Failure> {
    return this.call<MembershipChanged>((settle) => this.member.change(changes, settle))
  }

  /**
   * Transfers leadership, by default to any voter, and waits until the successor leads. Returns undefined on success.
   */
  async transfer(to: NodeId | undefined): Promise<Failure | undefined> {
    const isDone = (): boolean => {
      const { leader } = this.status
      return to === undefined ? leader !== undefined && leader !== this.self : leader === to
    }
    if (this.refusal !== undefined || isDone()) return this.refusal

    const { leading, leader, membership } = this.status
    if (!leading) {
      const advice = leader === undefined ? 'no leader is known' : `call this on member ${nameIn(leader)}`
      return new Rejected(`only the leader can transfer leadership: ${advice}`, { code: 'no-leader' })
    }
    if (to !== undefined && !membership.voters.includes(to))
      return new Rejected(`member ${nameIn(to)} does not vote, so it cannot lead`, { code: 'no-voters' })

    const hasBegun = await this.call<boolean>((settle) => settle(this.member.transfer(to)))
    if (hasBegun === false) return new Rejected(whyNoSuccessor(this.member, to), { code: 'no-voters' })

    const hasSucceeded = await this.waitFor(isDone, this.now() + transferTimeout * this.electionTimeout)
    if (hasSucceeded) return undefined
    return this.stopped === undefined
      ? new Unknown('the successor has not taken over in time', { code: 'timeout' })
      : new Unknown(this.stopped, { code: 'stopping' })
  }

  /** Resolves with true once the condition holds, or with false at the time `until` or when the member stops. */
  async waitFor(condition: () => boolean, until: number): Promise<boolean> {
    return this.waits.add(condition, until)
  }

  /** Runs `ask` inside the member, and waits until it calls `settle`, or the member stops. */
  private async call<Answer>(ask: (settle: (answer: Answer | Failure) => void) => void): Promise<Answer | Failure> {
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

  /** A member that halts fails its calls before it reports the reason, so the reason is filled in here. */
  explained<Answer>(answer: Answer | Failure): Answer | Failure {
    const why = this.stopped
    if (why === undefined || !(answer instanceof Rejected || answer instanceof Unknown)) return answer
    if (answer.detail.code !== 'stopping') return answer
    return answer instanceof Rejected ? new Rejected(why, { code: 'stopping' }) : new Unknown(why, { code: 'stopping' })
  }

  /** Fails all calls in flight, and all later ones, with the message `why`. */
  end(why: string): void {
    this.stopped ??= why
    this.waits.end()
    for (const settle of this.calls) settle(new Unknown(why, { code: 'stopping' }))
  }
}

function whyNoSuccessor({ health, engine }: MachineMember, to: NodeId | undefined): string {
  if (to === undefined) return 'no other voter can take over'

  const refusal = `member ${nameIn(to)} cannot take over`
  const condition = health.view().members.find(({ id }) => id === to)?.condition
  if (condition !== undefined && !isHealthy(condition))
    return `${refusal}, because it ${conditions[condition].text}: fix it first, or choose a healthy voter`

  const reason = engine.faultModel.isByzantine ? ': with PBFT, only the next member in turn can' : ' now: try again'
  return refusal + reason
}
