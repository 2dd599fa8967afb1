import { generationOf, type Index, type NodeId, type Term } from '../core/index.ts'
import type { MemberCore } from './member-core.ts'
import type { LogReport } from './peer-messages.ts'

type Core = Pick<MemberCore, 'options' | 'engine' | 'status' | 'faultModel' | 'halt'>

/**
 * Keeps a learner from following a recovered cluster with entries that the recovery has discarded. After most voters
 * have lost data, a recovery election (see `Recovery`) keeps everything that a voter has committed. But a learner has
 * no vote, and its copy may be the newest.
 *
 * Each recovery begins a new generation, which is a higher range of terms. Such a learner therefore halts when it first
 * sees a term of a new generation.
 */
export class LearnerCheck {
  private readonly core: Core
  /** A voter has reported that it has committed the log up to here. */
  private keptThrough: Index = 0
  /** The voters that count this member as a learner. It may have been promoted after their copies were made. */
  private readonly seenAsLearnerBy = new Set<NodeId>()

  constructor(core: Core) {
    this.core = core
  }

  /** Called with the report that each member sends about its log while there is no leader. */
  handleReport(from: NodeId, { decided, voters }: LogReport): void {
    if (!voters.includes(from)) return

    this.keptThrough = Math.max(this.keptThrough, decided)
    if (voters.includes(this.core.options.self)) this.seenAsLearnerBy.delete(from)
    else this.seenAsLearnerBy.add(from)
  }

  /** Called when the engine has started. An earlier run may have learned of the recovery, and halted. */
  started(): void {
    const { engine, status, faultModel } = this.core
    // Generation 0 means that there has never been a recovery.
    if (generationOf(status.term) === 0 || faultModel.isByzantine) return

    this.check(engine.snapshotAt(status.decided).term, status.decided)
  }

  /**
   * Called after a message has changed the term, with the term and the commit index from before it. The engine's
   * response is still waiting for the record of the new term, so a halt suppresses it.
   */
  check(term: Term, decided: Index): void {
    const { status, options, faultModel } = this.core
    if (generationOf(status.term) === generationOf(term) || faultModel.isByzantine) return

    const { voters, learners } = status.membership
    const isUnknownAsVoter =
      this.seenAsLearnerBy.size > 0 && voters.every((id) => id === options.self || this.seenAsLearnerBy.has(id))
    const isLearner = isUnknownAsVoter || learners.includes(options.self)
    if (!isLearner || decided <= this.keptThrough) return

    const message =
      'the cluster has recovered from a reverted majority, and may have discarded writes that this learner has ' +
      'applied: remove the member and add it again with an empty directory'
    this.core.halt({ code: 'corrupt', message })
  }
}
