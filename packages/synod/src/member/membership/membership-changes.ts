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
import type { MemberCore } from '../member-core.ts'
import type { ChangeLimits } from '../options.ts'
import type { PeerMessage } from '../peer-messages.ts'

type Core = Pick<
  MemberCore,
  'ports' | 'options' | 'engine' | 'status' | 'timers' | 'sequences' | 'syncTimes' | 'transmit'
>

/** The result of a membership change that is committed and in force. */
export interface MembershipChanged {
  readonly index: Index
  /** The committed membership when the response was made. It may include later changes. */
  readonly membership: Membership
}

/** Receives the outcome of a membership change. */
export type ChangeAnswer = (outcome: MembershipChanged | Failure) => void

/** A change goes from `waiting` through `asked` and `appended` to `committed`. If it is lost, it waits again. */
type State =
  /** It is sent once it is first in the queue, but not before `until`. `why` is the last refusal, if any. */
  | { readonly type: 'waiting'; readonly until: Milliseconds; readonly why: Rejected | undefined }
  /** The request `id` was sent to the leader of `term`, which has not responded yet. */
  | {
      readonly type: 'asked'
      readonly id: number
      readonly term: Term
      readonly leader: NodeId
      /** The indexes of the internal entries that were committed in that term since then. One may be this change. */
      readonly seen: Index[]
      /** When the request was last sent. */
      at: Milliseconds
    }
  /** It is in the leader's log. */
  | { readonly type: 'appended'; readonly index: Index; readonly term: Term }
  /** It waits to take effect. */
  | { readonly type: 'committed'; readonly index: Index }
  /** In a Byzantine cluster, this replaces `asked` and `appended`: the engine is ordering this member's new contact. */
  | { readonly type: 'published'; readonly contact: string }

interface Pending {
  readonly changes: readonly MembershipChange[]
  readonly answer: ChangeAnswer
  readonly deadline: Milliseconds
  state: State
  /** Checks the change to which this member is about to consent. */
  readonly consentCheck: QuorumCheck | undefined
  /** A change that waits to be published is retried on every tick, but validated only once per membership. */
  validated?: { readonly against: Membership; readonly result: readonly MembershipChange[] | ChangeRefusal }
}

type AppendOutcome = { readonly index: Index } | ChangeRefusal

/** A request on the leader. It has no outcome until its check has ended. */
interface Received {
  readonly id: number
  readonly term: Term
  readonly changes: readonly MembershipChange[]
  readonly check: QuorumCheck
  outcome?: AppendOutcome
}

/** Refusals that clear once there is a leader, and its first entry and the previous change are committed. */
const temporaryRefusals: ReadonlySet<ChangeRefusal['code']> = new Set(['not-leader', 'pending', 'too-early'])

/** The term that is passed with a refusal, for which it does not matter. */
const noTerm: Term = 0

/**
 * Tracks membership changes from the local request to the commit, one at a time. As with commands, the leader of a term
 * appends a change in that term or never. The origin can therefore tell from its own log whether the change was
 * committed or lost, and retries only if it was lost.
 *
 * The origin is the member that received the request. It forwards the change to the leader, which validates it, checks
 * that a healthy quorum would remain, and gives it to the engine. This class has both sides.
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

  /** Number of changes that wait for a response. */
  get outstanding(): number {
    return this.queue.length
  }

  /**
   * `answer` is called once, never inside the call. If `submit` returns a refusal, the caller has to deliver it, and
   * `answer` is not called. If `changes` publishes a consent, `consentsTo` is the change to which it consents.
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
    this.queue.push({ changes, answer, consentCheck, deadline: now + this.limits.patience, state })
    return undefined
  }

  /** Called once per tick. Continues the leader's checks, and sends the first waiting change to the leader. */
  flush(): void {
    this.answerIfInForce()
    for (const [from, request] of this.received) {
      if (request.outcome === undefined) this.respond(from, request)
    }

    const [first] = this.queue
    if (first?.state.type !== 'waiting') return

    const { status, options, engine } = this.core
    const { leading, leader, term } = status
    const now = this.core.ports.clock.now()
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
    first.state = { type: 'asked', id, term, leader, seen: [], at: now }
    if (leading) this.handleRequest(options.self, { type: 'change', term, id, changes: first.changes })
    else this.sendToLeader(first.changes, id, term, leader)
  }

  /** In a Byzantine cluster, a member changes only its own contact, and does so through its own engine. */
  private publish(pending: Pending, engine: ByzantineEngine<unknown, unknown, unknown>): void {
    const { status } = this.core
    const { self } = this.core.options
    // During a repair, its own contact may be stale and hold a consent that it has since withdrawn.
    if (status.repairing) return

    if (pending.validated?.against !== status.membership)
      pending.validated = { against: status.membership, result: this.validate(self, pending.changes) }
    const validated = pending.validated.result
    if ('code' in validated) {
      this.handleOutcome(pending, validated, noTerm)
      return
    }

    const [change] = validated
    if (change?.type !== 'update' || change.id !== self || validated.length > 1) {
      const message = `only member ${self} itself can change its name and its addresses`
      this.finish(pending, new Rejected(message, { code: 'fixed-members' }))
      return
    }

    const verdict = pending.consentCheck?.advance() ?? 'passed'
    if (verdict === 'waiting') return
    if (verdict !== 'passed') {
      this.handleOutcome(pending, verdict, noTerm)
      return
    }

    // If this fails, one of this member's commands is in flight, and the next tick retries.
    if (engine.publishContact(change.contact, this.core.sequences.take()))
      pending.state = { type: 'published', contact: change.contact }
  }

  private sendToLeader(changes: readonly MembershipChange[], id: number, term: Term, leader: NodeId): void {
    this.core.transmit(leader, { type: 'change', term, id, changes })
  }

  /** Handles the response of the leader, which may be this member. `term` matters only if the change was appended. */
  private handleOutcome(pending: Pending, outcome: AppendOutcome, term: Term): void {
    if ('index' in outcome) {
      pending.state = { type: 'appended', index: outcome.index, term }
      return
    }

    const { code, message } = outcome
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

  // As leader

  /**
   * Handles a change from any member, including this one. A duplicate gets the same response, and is not appended
   * again.
   */
  handleRequest(from: NodeId, { term, id, changes }: Extract<PeerMessage<never>, { type: 'change' }>): void {
    const { status } = this.core
    // Only the current leader of that term may refuse. A former leader may already have appended an earlier copy.
    if (!status.leading || status.term !== term) return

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
    return validateChanges(changes, { origin, membership, diskOf: this.diskOf(origin), learnersMax })
  }

  // As origin

  /** Handles the leader's report that it has appended the change. */
  handleAppended(from: NodeId, { id, index }: Extract<PeerMessage<never>, { type: 'changing' }>): void {
    const pending = this.waitingFor(from, id)
    if (pending?.state.type !== 'asked') return

    const { term, seen } = pending.state
    this.handleOutcome(pending, { index }, term)
    // The entry may have been committed here before the response arrived.
    if (seen.includes(index)) this.succeed(pending, index)
  }

  /** Handles the leader's report that the change is not in its log and never will be. */
  handleRefusal(from: NodeId, { id, code, message }: Extract<PeerMessage<never>, { type: 'unchanged' }>): void {
    const pending = this.waitingFor(from, id)
    if (pending?.state.type === 'asked') this.handleOutcome(pending, { code, message }, pending.state.term)
  }

  /** Returns the change that waits for this leader's response to this request, if any. */
  private waitingFor(from: NodeId, id: number): Pending | undefined {
    const [first] = this.queue
    return first?.state.type === 'asked' && first.state.id === id && first.state.leader === from ? first : undefined
  }

  /** Called for each applied entry. `isInternal` is true for an entry of the engine itself, such as a membership. */
  decided(index: Index, term: Term, isInternal: boolean): void {
    const [first] = this.queue
    if (first === undefined || first.state.type === 'waiting' || first.state.type === 'committed') return

    const { state } = first
    if (state.type === 'published') {
      const { contacts } = this.core.status.committedMembership
      if (isInternal && contacts[this.core.options.self] === state.contact) this.succeed(first, index)
      return
    }

    if (state.type === 'appended' && state.index === index && state.term === term) {
      this.succeed(first, index)
      return
    }
    if (state.type === 'asked' && state.term === term && isInternal) state.seen.push(index)
    if (state.term >= term) return

    // A change from an earlier term that is not committed by now never will be.
    if (state.type === 'appended' || state.seen.length === 0) {
      const message = 'the leader changed before the membership change was committed: it was not applied'
      this.retryLater(first, new Rejected(message, { code: 'no-leader' }))
      return
    }

    // One of the entries that were committed before the term ended may have been this change.
    this.finish(
      first,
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

  private succeed(pending: Pending, index: Index): void {
    pending.state = { type: 'committed', index }
    this.answerIfInForce()
  }

  /** An operator may switch off a removed voter as soon as the response arrives, so it must not be needed by then. */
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

  /**
   * Called periodically. Resends a request that the links may have dropped, and fails changes that have timed out.
   * Returns true if any are left.
   */
  repeat(now: Milliseconds, expired: Milliseconds = now): boolean {
    const queued = this.queue.slice()
    for (const pending of queued) {
      if (pending.deadline <= expired) this.giveUp(pending, pending === queued[0])
    }

    const [first] = this.queue
    const { term } = this.core.status
    if (first?.state.type === 'asked' && first.state.term === term && first.state.leader !== this.core.options.self) {
      const untilDue = first.state.at + this.core.options.retry - now
      if (untilDue > 0) {
        this.core.timers.ensureWithin('repeat', untilDue)
      } else {
        first.state.at = now
        this.sendToLeader(first.changes, first.state.id, term, first.state.leader)
      }
    }
    return first !== undefined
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
      // A change that has left this member may still be applied.
      const Outcome = pending.state.type === 'waiting' ? Rejected : Unknown
      this.finish(pending, new Outcome('the member is stopping', { code: 'stopping' }))
    }
  }
}

/** An added voter starts as a learner, so its addition alone changes no quorum. */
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
