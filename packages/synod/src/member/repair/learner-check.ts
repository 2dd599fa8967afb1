import { generationOf, type Index, type NodeId, type Term } from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'
import type { LogReport } from '../base/peer-messages.ts'

type Core = Pick<MemberCore, 'options' | 'engine' | 'status' | 'faultModel' | 'halt'>

/**
 * Halts a learner whose log may contradict that of its cluster.
 *
 * That can happen after most voters have lost data, for example because their volumes were restored from old copies.
 * The cluster may then recover from the best log that a voter has left. A learner's log is not considered, so the
 * learner may have applied entries that the recovery has discarded.
 *
 * Terms are divided into large ranges, called _generations_, and a recovery moves the term to a higher generation. When
 * a learner first sees a new generation, it may continue only if some voter has committed at least as much as the
 * learner itself.
 *
 * For example, a learner has committed up to index 100, but the best voter reports only 90. After the recovery, the
 * entries 91 to 100 may be different ones, so the learner halts.
 */
export class LearnerCheck {
  private readonly core: Core
  /** The highest commit index that a voter has reported. A recovery keeps the log at least up to here. */
  private committedByVoter: Index = 0
  /**
   * The voters whose membership does not list this member as a voter. That can happen even after this member was
   * promoted, if a voter's volume was restored from a copy that is older than the promotion.
   */
  private readonly seenAsLearnerBy = new Set<NodeId>()

  constructor(core: Core) {
    this.core = core
  }

  /**
   * While there is no leader, each peer reports its commit index (`decided`) and the voters that it knows. A report
   * counts only if its sender is one of those voters.
   */
  handleReport(from: NodeId, { decided, voters }: LogReport): void {
    const isFromVoter = voters.includes(from)
    if (!isFromVoter) return

    this.committedByVoter = Math.max(this.committedByVoter, decided)
    if (voters.includes(this.core.options.self)) this.seenAsLearnerBy.delete(from)
    else this.seenAsLearnerBy.add(from)
  }

  /**
   * Called when the engine has started. If `check` halted this member before the restart, the new term may already be
   * on disk, and no message would trigger the check again. So the check is repeated here, as if the term had just
   * changed from that of the last committed entry.
   */
  started(): void {
    const { engine, status, faultModel } = this.core
    // In generation 0, there has never been a recovery. A Byzantine cluster has none at all.
    if (generationOf(status.term) === 0 || faultModel.isByzantine) return

    const lastCommitted = engine.snapshotAt(status.decided)
    this.check(lastCommitted.term, status.decided)
  }

  /**
   * Called after a message has changed the engine's term. The arguments are the term and the commit index from _before_
   * that message. It is not too late to halt: the engine's response is still waiting for the disk, and a halted member
   * never sends it.
   */
  check(term: Term, decided: Index): void {
    const { status, options, faultModel } = this.core
    if (generationOf(status.term) === generationOf(term) || faultModel.isByzantine) return

    // If all other voters have forgotten this member's promotion, the recovery has treated it as a learner.
    const { voters, learners } = status.membership
    const isUnknownAsVoter =
      this.seenAsLearnerBy.size > 0 && voters.every((id) => id === options.self || this.seenAsLearnerBy.has(id))
    const isLearner = isUnknownAsVoter || learners.includes(options.self)
    if (!isLearner || decided <= this.committedByVoter) return

    const message =
      'the cluster has recovered from a reverted majority, and may have discarded writes that this learner has ' +
      'applied: remove the member and add it again with an empty directory'
    this.core.halt({ code: 'corrupt', message })
  }
}
