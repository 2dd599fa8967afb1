import {
  assert,
  isByzantineEngine,
  isJoint,
  Rejected,
  Unknown,
  type ByzantineEngine,
  type Failure,
  type Index,
  type Membership,
  type MembershipChange,
  type Milliseconds,
  type NodeId,
  type RejectedDetail,
  type Term,
} from '../../core/index.ts'
import { validateChanges } from './change-validation.ts'
import type { ChangeRefusal } from './membership-changes-codec.ts'
import type { Health } from '../health/health.ts'
import { QuorumCheck } from '../health/quorum-check.ts'
import type { MemberCore } from '../base/member-core.ts'
import type { ChangeLimits } from '../base/options.ts'
import type { PeerMessage } from '../base/peer-messages.ts'

type Core = Pick<
  MemberCore,
  'ports' | 'options' | 'engine' | 'status' | 'timers' | 'sequences' | 'syncTimes' | 'transmit' | 'hooks'
>

/** The result of a membership change that is committed and in force. */
export interface MembershipChanged {
  readonly index: Index
  /** The committed membership when the response was made. It may include later changes. */
  readonly membership: Membership
}

/** Receives the outcome of a membership change. */
export type ChangeAnswer = (outcome: MembershipChanged | Failure) => void

/**
 * How far a change has got, as seen by the member that has requested it. It normally goes from `waiting` through
 * `asked` and `appended` to `committed`. If a leader refuses it for now, or loses it, it goes back to `waiting`.
 */
type State =
  /** It has not been sent yet, or is to be sent again. That happens once it is first in the queue. */
  | {
      readonly type: 'waiting'
      /** It is not sent before this time. */
      readonly until: Milliseconds
      /** Why the last attempt failed, if there was one. It becomes the response if the change times out. */
      readonly why: Rejected | undefined
    }
  /** The request `id` was sent to the leader of `term`, which has not responded yet. */
  | {
      readonly type: 'asked'
      readonly id: number
      readonly term: Term
      readonly leader: NodeId
      /**
       * The indexes of entries that may be this change. The commit can reach this member before the leader's response
       * says which index the change has. So until then, the member notes each committed entry of `term` that is not a
       * batch of operations.
       */
      readonly possibleIndexes: Index[]
      /** When the request was last sent. */
      sentAt: Milliseconds
    }
  /** It is in the leader's log. */
  | { readonly type: 'appended'; readonly index: Index; readonly term: Term }
  /** It is committed. The response waits until the old voters are no longer needed. */
  | { readonly type: 'committed'; readonly index: Index }
  /**
   * Only in a Byzantine cluster, in place of `asked` and `appended`. There, a member can change only its own metadata
   * (its contact). It has given the new contact to its own engine, and waits for the commit.
   */
  | { readonly type: 'published'; readonly contact: string }

/** The states of a change that is on its way to the leader, or in the leader's log. */
type SentState = Extract<State, { type: 'asked' | 'appended' }>

/** A change that was requested on this member, and has not been answered yet. */
interface Pending {
  readonly changes: readonly MembershipChange[]
  readonly answer: ChangeAnswer
  readonly deadline: Milliseconds
  state: State
  /**
   * Set if `changes` publishes this member's consent to another change, in a Byzantine cluster (see `publish`). It
   * checks that a healthy quorum would remain after that other change.
   */
  readonly consentCheck: QuorumCheck | undefined
  /** The last result of validation in `publish`, which may run in every tick. It holds until the membership changes. */
  validated?: { readonly against: Membership; readonly result: readonly MembershipChange[] | ChangeRefusal }
}

/** The leader's response: the index at which it has appended the change, or why it has not. */
type AppendOutcome = { readonly index: Index } | ChangeRefusal

/** A request that this member has received as the leader. */
interface Received {
  readonly id: number
  readonly term: Term
  readonly changes: readonly MembershipChange[]
  /** Asks the members for their health, to find out whether a quorum would remain after the change. */
  readonly check: QuorumCheck
  /** Set once the change has been appended or refused. */
  outcome?: AppendOutcome
}

/**
 * The refusals that are worth a retry. The member that was asked does not lead (`not-leader`), an earlier change is not
 * committed yet (`pending`), or the leader's first entry is not (`too-early`).
 */
const temporaryRefusals: ReadonlySet<ChangeRefusal['code']> = new Set(['not-leader', 'pending', 'too-early'])

/**
 * Carries membership changes from the request to the commit, one at a time. The class has both sides of the exchange:
 *
 * - The origin is the member on which a change was requested. It queues the change, forwards it to the leader, and
 *   watches its own log for the commit.
 * - The leader validates the change, checks that a healthy quorum would remain, and gives it to the engine.
 *
 * The origin sends the message `change`. The leader responds with `changing` if it has appended the change, and with
 * `unchanged` if not. When the origin knows the final outcome, it _answers_ the caller that requested the change.
 *
 * A change must not be applied twice, so the origin retries only if it knows that an attempt has failed. It can know,
 * because each request names a term, and the leader appends the change in that term or never. Once an entry of a later
 * term is committed, the origin has therefore seen every entry that could be its change.
 *
 * On the origin, the first change in the queue moves through these states (see `State`):
 *
 * | state               | event                               | result                                        |
 * |---------------------|-------------------------------------|-----------------------------------------------|
 * | `waiting`           | a leader is known                   | `asked`                                       |
 * | `asked`             | the leader responds `changing`      | `appended`                                    |
 * | `asked`             | the leader responds `unchanged`     | `waiting` for a retry, or answered `Rejected` |
 * | `appended`          | its entry is committed              | `committed`                                   |
 * | `asked`, `appended` | an entry of a later term is applied | `waiting` if certainly lost, else `Unknown`   |
 * | `committed`         | the old voters are no longer needed | answered with success                         |
 */
export class MembershipChanges {
  private readonly core: Core
  private readonly health: Health
  private readonly limits: ChangeLimits
  private readonly diskOf: (id: NodeId) => string | undefined
  private readonly queue: Pending[] = []
  /** On the leader: each origin's last request. */
  private readonly received = new Map<NodeId, Received>()
  /** Set by `close`: the member is stopping, so no change is retried. */
  private closed = false

  /** `diskOf` returns a member's known disk ID. */
  constructor(core: Core, health: Health, diskOf: (id: NodeId) => string | undefined) {
    this.core = core
    this.health = health
    this.limits = core.options.changes
    this.diskOf = diskOf
  }

  /** The number of changes that have not been answered yet. */
  get outstanding(): number {
    return this.queue.length
  }

  /**
   * Queues a request. Returns a rejection if the queue is full, and then never calls `answer`. Otherwise `answer` is
   * called once, after `submit` has returned.
   *
   * In a Byzantine cluster, `changes` may publish this member's consent to another change, which is then `consentsTo`.
   */
  submit(
    changes: readonly MembershipChange[],
    answer: ChangeAnswer,
    consentsTo?: readonly MembershipChange[],
  ): Rejected | undefined {
    if (this.queue.length >= this.limits.waiting) {
      return new Rejected(`${this.limits.waiting} membership changes are already queued: try again later`, {
        code: 'overloaded',
      })
    }

    const now = this.core.ports.clock.now()
    const state = { type: 'waiting', until: now, why: undefined } as const
    const consentCheck = consentsTo === undefined ? undefined : new QuorumCheck(this.core, this.health, consentsTo)
    const deadline = now + this.limits.patience
    this.queue.push({ changes, answer, consentCheck, deadline, state })
    return undefined
  }

  /** Called once per tick. Moves on whatever has been waiting, both as the origin and as the leader. */
  flush(): void {
    this.answerIfInForce()
    for (const [from, request] of this.received) {
      if (request.outcome === undefined) this.respond(from, request)
    }

    this.sendFirstIfWaiting()
  }

  // As origin: sending the request

  /** Sends the first change in the queue on its way, unless that has been done or must wait. */
  private sendFirstIfWaiting(): void {
    const [first] = this.queue
    if (first?.state.type !== 'waiting') return

    const { status, options, engine } = this.core
    const { leading, leader, term } = status
    const now = this.core.ports.clock.now()
    // The pause before a retry is not over. The timer `repeat` wakes the member when it is.
    if (first.state.until > now) {
      this.core.timers.ensureWithin('repeat', first.state.until - now)
      return
    }
    if (isByzantineEngine(engine)) {
      this.publish(first, engine)
      return
    }
    if (leader === undefined) return

    const id = this.core.sequences.take()
    first.state = { type: 'asked', id, term, leader, possibleIndexes: [], sentAt: now }
    if (leading) this.handleRequest(options.self, { type: 'change', term, id, changes: first.changes })
    else this.sendToLeader(first.changes, id, term, leader)
  }

  /**
   * Takes the place of a request to the leader in a Byzantine cluster. There, a member may change only its own contact
   * (its metadata), and does so through its own engine.
   *
   * Any other change needs a quorum. To remove e, for example, each member writes "remove e" into its own contact, as
   * its _consent_. The removal happens once the contacts of a quorum say so.
   *
   * If this method returns with the change still waiting, the next tick calls it again.
   */
  private publish(pending: Pending, engine: ByzantineEngine<unknown, unknown, unknown>): void {
    const { status } = this.core
    const { self } = this.core.options
    // A member that is repairing a damaged journal may see an old version of its own contact. A new contact that built
    // on it could bring back a consent that the member has since withdrawn.
    if (status.repairing) return

    if (pending.validated?.against !== status.membership)
      pending.validated = { against: status.membership, result: this.validate(self, pending.changes) }
    const validated = pending.validated.result
    if ('code' in validated) {
      this.retryOrReject(pending, validated)
      return
    }

    const [change] = validated
    if (change?.type !== 'update' || change.id !== self || validated.length > 1) {
      const message = `only member ${self} itself can change its name and its addresses`
      this.finish(pending, new Rejected(message, { code: 'fixed-members' }))
      return
    }

    // If this publishes a consent, a healthy quorum must remain after the change that is consented to. The check is
    // `waiting` until enough members have reported their health.
    const verdict = pending.consentCheck?.advance() ?? 'passed'
    if (verdict === 'waiting') return
    if (verdict !== 'passed') {
      this.retryOrReject(pending, verdict)
      return
    }

    // The engine declines while one of this member's batches is in flight.
    if (engine.publishContact(change.contact, this.core.sequences.take()))
      pending.state = { type: 'published', contact: change.contact }
  }

  private sendToLeader(changes: readonly MembershipChange[], id: number, term: Term, leader: NodeId): void {
    this.core.transmit(leader, { type: 'change', term, id, changes })
  }

  // As leader

  /**
   * Handles a change from any member, including this one. A duplicate gets the same response, and is not appended
   * again.
   */
  handleRequest(from: NodeId, { term, id, changes }: Extract<PeerMessage<never>, { type: 'change' }>): void {
    const { status } = this.core
    // A request for another term is ignored, not refused. A refusal would promise that the change is not in the log,
    // but the leader of that term may have appended an earlier copy of the request.
    if (!status.leading || status.term !== term) return

    // An origin's request IDs increase. So a request with the last ID is a duplicate, and one with a lower ID is stale.
    const known = this.received.get(from)
    if (known?.term === term && id <= known.id) {
      if (id === known.id) this.respond(from, known)
      return
    }

    const request = { id, term, changes, check: new QuorumCheck(this.core, this.health, changes) }
    this.received.set(from, request)
    this.respond(from, request)
  }

  /** Sends the outcome to the origin. It does nothing yet if the quorum check is still waiting for responses. */
  private respond(to: NodeId, request: Received): void {
    const outcome = request.outcome ?? this.checkAndAppend(to, request)
    if (outcome === 'waiting') return

    request.outcome = outcome
    const { id, term } = request
    if (to === this.core.options.self) {
      const pending = this.waitingFor(to, id)
      if (pending !== undefined) this.handleOutcome(pending, outcome, term)
    } else if ('index' in outcome) {
      this.core.transmit(to, { type: 'changing', id, index: outcome.index })
    } else {
      this.core.transmit(to, { type: 'unchanged', id, ...outcome })
    }
  }

  /** Returns the index of the new entry, a refusal, or `waiting` while the quorum check needs more responses. */
  private checkAndAppend(origin: NodeId, { term, changes, check }: Received): AppendOutcome | 'waiting' {
    const { status, engine } = this.core
    if (!status.leading || status.term !== term)
      return {
        code: 'not-leader',
        message: 'the leader changed while it checked the members: the change was not applied',
      }

    const validated = this.validate(origin, changes)
    if ('code' in validated) return validated

    const verdict = check.advance()
    return verdict === 'passed' ? engine.change(validated) : verdict
  }

  private validate(origin: NodeId, changes: readonly MembershipChange[]): readonly MembershipChange[] | ChangeRefusal {
    const { membership } = this.core.status
    const learnersMax = this.limits.learners
    const revise = this.core.hooks.reviseChanges
    return validateChanges(changes, { origin, membership, originDisk: this.diskOf(origin), learnersMax, revise })
  }

  // As origin: following the change to its end

  /** Handles the leader's report that it has appended the change. */
  handleAppended(from: NodeId, { id, index }: Extract<PeerMessage<never>, { type: 'changing' }>): void {
    const pending = this.waitingFor(from, id)
    if (pending?.state.type !== 'asked') return

    const { term, possibleIndexes } = pending.state
    this.handleOutcome(pending, { index }, term)
    // The commit may have overtaken the response. If entries 6 and 7 were noted as possible, and the leader now names
    // index 7, the change is already committed.
    if (possibleIndexes.includes(index)) this.markCommitted(pending, index)
  }

  /** Handles the leader's report that the change is not in its log and never will be. */
  handleRefusal(from: NodeId, { id, code, message }: Extract<PeerMessage<never>, { type: 'unchanged' }>): void {
    const pending = this.waitingFor(from, id)
    if (pending?.state.type === 'asked') this.retryOrReject(pending, { code, message })
  }

  /** Handles the response of the leader of `term`, which may be this member. */
  private handleOutcome(pending: Pending, outcome: AppendOutcome, term: Term): void {
    if ('index' in outcome) pending.state = { type: 'appended', index: outcome.index, term }
    else this.retryOrReject(pending, outcome)
  }

  private retryOrReject(pending: Pending, { code, message }: ChangeRefusal): void {
    // `not-leader` is about the member that the origin has asked. The caller does not know which one that was, so it is
    // told that no leader was found.
    const detail: RejectedDetail = { code: code === 'not-leader' ? 'no-leader' : code }
    const refused = new Rejected(message, detail)
    if (temporaryRefusals.has(code)) this.retryLater(pending, refused)
    else this.finish(pending, refused)
  }

  private retryLater(pending: Pending, why: Rejected): void {
    if (this.closed) {
      this.finish(pending, why)
      return
    }

    pending.state = { type: 'waiting', until: this.core.ports.clock.now() + this.limits.pause, why }
    this.core.timers.ensureWithin('repeat', this.limits.pause)
  }

  /** Returns the change that waits for this leader's response to this request, if any. */
  private waitingFor(from: NodeId, id: number): Pending | undefined {
    const [first] = this.queue
    return first?.state.type === 'asked' && first.state.id === id && first.state.leader === from ? first : undefined
  }

  /**
   * Called for each applied entry, to find out what has become of the change in flight. `isInternal` is true for an
   * entry of the engine itself, such as a membership, and false for a batch of operations.
   */
  decided(index: Index, term: Term, isInternal: boolean): void {
    const [first] = this.queue
    if (first === undefined || first.state.type === 'waiting' || first.state.type === 'committed') return

    const { state } = first
    // A published contact has no known index. It is committed once it appears in the committed membership.
    if (state.type === 'published') {
      const { contacts } = this.core.status.committedMembership
      if (isInternal && contacts[this.core.options.self] === state.contact) this.markCommitted(first, index)
      return
    }

    // The leader has said where the change is, and that very entry is now committed.
    if (state.type === 'appended' && state.index === index && state.term === term) {
      this.markCommitted(first, index)
      return
    }

    // The leader has not responded yet, so this entry may be the change.
    if (state.type === 'asked' && state.term === term && isInternal) state.possibleIndexes.push(index)
    if (state.term < term) this.handleEndOfTerm(first, state)
  }

  /** Called when an entry of a later term is committed. The request's term can then commit nothing more. */
  private handleEndOfTerm(pending: Pending, state: SentState): void {
    // The change is certainly lost if its index was known and has not come up, or if the term has committed no entry
    // that could be the change.
    if (state.type === 'appended' || state.possibleIndexes.length === 0) {
      const message = 'the leader changed before the membership change was committed: it was not applied'
      this.retryLater(pending, new Rejected(message, { code: 'no-leader' }))
      return
    }

    // The leader never reported the change's index, and one of `possibleIndexes` may have been the change.
    this.finish(
      pending,
      new Unknown('the leader changed before it responded: list the members to see whether the change was applied', {
        code: 'timeout',
      }),
    )
  }

  /** Called when a snapshot has replaced the state. The snapshot may include the change in flight. */
  stateReplaced(): void {
    const [first] = this.queue
    if (first === undefined || first.state.type === 'waiting' || first.state.type === 'committed') return

    const message =
      'a snapshot was installed before the response arrived: list the members to see whether the change was applied'
    this.finish(first, new Unknown(message, { code: 'timeout' }))
  }

  private markCommitted(pending: Pending, index: Index): void {
    pending.state = { type: 'committed', index }
    this.answerIfInForce()
  }

  /**
   * Answers a committed change, unless the old voters are still needed. An operator may switch off a removed voter as
   * soon as the answer arrives. So the answer waits while the membership is joint, which means that decisions need both
   * the old and the new voters.
   */
  private answerIfInForce(): void {
    const [first] = this.queue
    if (first?.state.type !== 'committed') return

    const membership = this.core.status.committedMembership
    if (first.changes.some(changesVoters) && isJoint(membership)) return
    this.finish(first, { index: first.state.index, membership })
  }

  private finish(pending: Pending, outcome: MembershipChanged | Failure): void {
    const at = this.queue.indexOf(pending)
    assert(at >= 0, 'no change is answered twice')
    this.queue.splice(at, 1)
    pending.answer(outcome)
  }

  // As origin: timeouts and stopping

  /**
   * Called periodically. Resends a request that the links may have dropped, and fails changes that have timed out.
   * Returns true if any changes are left.
   */
  repeat(now: Milliseconds, expired: Milliseconds = now): boolean {
    const queued = this.queue.slice()
    for (const pending of queued) {
      if (pending.deadline <= expired) this.giveUp(pending, pending === queued[0])
    }

    const [first] = this.queue
    if (first === undefined) return false

    this.resendIfDue(first, now)
    return true
  }

  /** Sends the request again if the leader of the current term has not responded within the retry interval. */
  private resendIfDue({ state, changes }: Pending, now: Milliseconds): void {
    const { term } = this.core.status
    if (state.type !== 'asked' || state.term !== term || state.leader === this.core.options.self) return

    const untilDue = state.sentAt + this.core.options.retry - now
    if (untilDue > 0) {
      this.core.timers.ensureWithin('repeat', untilDue)
    } else {
      state.sentAt = now
      this.sendToLeader(changes, state.id, term, state.leader)
    }
  }

  /** Fails a change that has timed out. `wasFirst` is false if it spent that time behind another change. */
  private giveUp(pending: Pending, wasFirst: boolean): void {
    const { state } = pending
    if (state.type === 'waiting') {
      this.finish(pending, state.why ?? neverAppended(wasFirst))
    } else if (state.type === 'committed') {
      this.finish(pending, notInForce('timeout'))
    } else {
      const message = 'timed out: the membership change may have been applied, or may still be'
      this.finish(pending, new Unknown(message, { code: 'timeout' }))
    }
  }

  /** Rejects the changes that are still waiting, and lets only the one in flight finish. */
  close(): void {
    this.closed = true
    for (const pending of this.queue.slice()) {
      if (pending.state.type !== 'waiting') continue
      this.finish(pending, new Rejected('the member is stopping', { code: 'stopping' }))
    }
  }

  /** Fails all changes, because the member has halted. */
  stop(): void {
    for (const pending of this.queue.slice()) {
      // A change that is still waiting is certainly not applied. One that has left this member may yet be.
      const failure =
        pending.state.type === 'waiting'
          ? new Rejected('the member is stopping', { code: 'stopping' })
          : new Unknown('the member is stopping', { code: 'stopping' })
      this.finish(pending, failure)
    }
  }
}

/** Whether the change alters the set of voters. `addVoter` does not, because the new member starts as a learner. */
export function changesVoters({ type }: MembershipChange): boolean {
  return type === 'remove' || type === 'demote' || type === 'promote'
}

export function notInForce(code: 'timeout' | 'stopping'): Unknown {
  const message = 'the membership change is committed, but has not taken effect yet: keep the old voters running'
  return new Unknown(message, { code })
}

function neverAppended(wasFirst: boolean): Rejected {
  return wasFirst
    ? new Rejected('no leader accepted the change in time: it was not applied', { code: 'no-leader' })
    : new Rejected('timed out waiting for an earlier membership change: this one was not applied', { code: 'pending' })
}
