import { generationOf, type Index, type NodeId, type Term } from '../core/index.ts'
import type { MemberCore } from './member-core.ts'
import type { LogReport } from './peer-messages.ts'

type Core = Pick<MemberCore, 'options' | 'engine' | 'status' | 'faultModel' | 'halt'>

/**
 * Halts a learner (a member without a vote) whose log may contradict that of its cluster.
 *
 * That can happen after most voters have lost data, for example because their volumes were restored from old copies.
 * The cluster may then recover from the best log that a voter has left. A learner's log is not considered, so the
 * learner may have applied entries that the recovery has discarded.
 *
 * A recovery shows in the term, which jumps to a higher range called a generation. When a learner first sees a new
 * generation, it may continue only if some voter has committed at least as much as the learner itself.
 */
export class LearnerCheck {
  private readonly core: Core
  /** The highest commit index that a voter has reported. A recovery keeps the log at least up to here. */
  private committedByVoter: Index = 0
  /** The voters that do not know this member as a voter. Their copies may date from before it was promoted. */
  private readonly seenAsLearnerBy = new Set<NodeId>()

  constructor(core: Core) {
    this.core = core
  }

  /** While there is no leader, each peer reports its commit index (`decided`) and the voters that it knows. */
  handleReport(from: NodeId, { decided, voters }: LogReport): void {
    const isFromVoter = voters.includes(from)
    if (!isFromVoter) return

    this.committedByVoter = Math.max(this.committedByVoter, decided)
    if (voters.includes(this.core.options.self)) this.seenAsLearnerBy.delete(from)
    else this.seenAsLearnerBy.add(from)
  }

  /**
   * Called when the engine has started. An earlier run of this member may have stored the term of a recovery and then
   * halted. To halt again in that case, the stored term is checked against the term of the last committed entry.
   */
  started(): void {
    const { engine, status, faultModel } = this.core
    // In generation 0, there has never been a recovery. A Byzantine cluster has none at all.
    if (generationOf(status.term) === 0 || faultModel.isByzantine) return

    const lastCommitted = engine.snapshotAt(status.decided)
    this.check(lastCommitted.term, status.decided)
  }

  /**
   * Called after a message has changed the engine's term. `term` and `decided` are the term and the commit index from
   * before that message. It is not too late to halt: the engine's response is still waiting for the disk, and a halted
   * member never sends it.
   */
  check(term: Term, decided: Index): void {
    const { status, options, faultModel } = this.core
    if (generationOf(status.term) === generationOf(term) || faultModel.isByzantine) return

    // A member that has been promoted still counts as a learner if all other voters have forgotten the promotion.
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
