import {
  Rejected,
  Unknown,
  type Failure,
  type Halt,
  type Membership,
  type MembershipChange,
  type Milliseconds,
} from '../../../core/index.ts'
import { writeConsent } from '../../../member/membership/consent.ts'
import { Member } from './member.ts'
import type { ChangeAnswer } from '../../../member/membership/membership-changes.ts'

interface Awaited {
  readonly change: MembershipChange
  readonly answer: ChangeAnswer
  readonly deadline: Milliseconds
}

/**
 * A member for a Byzantine fault-tolerant engine. When its administrator requests a membership change, it publishes its
 * consent. It responds once enough other members have consented too and the change is made.
 */
export class ConsentingMember<Message, Durable, Context> extends Member<Message, Durable, Context> {
  private awaited: readonly Awaited[] = []

  override change(changes: readonly MembershipChange[], answer: ChangeAnswer): void {
    const { self, changes: limits } = this.options
    const [change] = changes
    if (change === undefined || changes.length > 1 || change.type === 'update') return super.change(changes, answer)
    const refused = this.phase === 'running' ? this.engine.change(changes) : undefined
    if (refused !== undefined && 'code' in refused && refused.code !== 'pending') {
      const { code, message } = refused
      this.refuseChange(answer, new Rejected(message, { code: code === 'not-leader' ? 'no-leader' : code }))
      return this.afterEngineCall()
    }
    super.change([{ type: 'update', id: self, contact: writeConsent(change) }], (outcome) => {
      if (!('membership' in outcome)) return answer(outcome)
      if (this.isStopping) return answer(waitsForOthers('stopping'))
      const deadline = this.ports.clock.now() + limits.patience
      this.awaited = [...this.awaited, { change, answer, deadline }]
    })
  }

  override flush(): void {
    super.flush()
    if (this.awaited.length > 0) this.answerChanges()
  }

  private answerChanges(): void {
    const { committedMembership: membership, decided: index } = this.status
    const now = this.ports.clock.now()
    const waiting = this.awaited
    this.awaited = waiting.filter(({ change, deadline }) => !isMade(change, membership) && deadline > now)
    for (const one of waiting)
      if (!this.awaited.includes(one))
        one.answer(isMade(one.change, membership) ? { index, membership } : waitsForOthers('timeout'))
  }

  override stop(done: () => void): void {
    this.stopWaiting()
    super.stop(done)
  }

  override halt(reason: Halt): void {
    this.stopWaiting()
    super.halt(reason)
  }

  private stopWaiting(): void {
    const { awaited } = this
    this.awaited = []
    for (const { answer } of awaited) answer(waitsForOthers('stopping'))
  }
}

/** Whether the change is committed. An outgoing voter may still be needed briefly. */
function isMade({ type, id }: MembershipChange, { voters, learners }: Membership): boolean {
  if (type === 'promote') return voters.includes(id)
  return (voters.includes(id) || learners.includes(id)) === (type !== 'remove')
}

function waitsForOthers(code: 'timeout' | 'stopping'): Failure {
  const message =
    'this member has consented, but the change needs a quorum: request the same change on the other members'
  return new Unknown(message, { code })
}
