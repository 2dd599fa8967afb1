import { isError } from '../core/index.ts'
import type { OutcomeGuard, Thrown } from '../machine/index.ts'
import { membersWithout } from './features.ts'
import type { LocalMember } from './local-member.ts'

type Member = Pick<LocalMember, 'status' | 'refusal' | 'note' | 'waitFor'>

/** Sends this member's votes on rejected commands, and lets callers wait until a rejection is final. See `OutcomeGuard`. */
export class Rejections {
  private readonly member: Member
  private readonly guard: OutcomeGuard
  private isSending = false

  constructor(member: Member, guard: OutcomeGuard) {
    this.member = member
    this.guard = guard
  }

  /** Resolves with true once no restart or change of `apply` can revive the command, or with false if that stays unknown. */
  async isFinal(thrown: Thrown, until: number): Promise<boolean> {
    const { member, guard } = this
    await member.waitFor(() => guard.verdictOn(thrown) !== 'pending' || this.hasOldVoter, until)
    const verdict = guard.verdictOn(thrown)
    return verdict === 'rejected' || (this.hasOldVoter && verdict !== 'applied' && member.refusal === undefined)
  }

  /** Earlier releases do not vote, so a majority might never form during an upgrade. */
  private get hasOldVoter(): boolean {
    const { membership } = this.member.status
    return membersWithout('notes', membership).some((member) => membership.voters.includes(member))
  }

  /** Called outside the member. After a failure, the next call sends the votes again. */
  async sendVotes(): Promise<void> {
    if (this.isSending) return
    this.isSending = true
    for (let votes = this.guard.votes(); votes !== undefined; votes = this.guard.votes())
      if (isError(await this.member.note(votes))) break
    this.isSending = false
  }
}
