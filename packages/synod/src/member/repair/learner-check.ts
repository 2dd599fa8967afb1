import { generationOf, type Index, type LogSummary, type NodeId, type Term } from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'
import type { HistoryEntry, HistoryQuery, LogReport, PeerMessage } from '../base/peer-messages.ts'
import { termThrough } from '../forks/decided-log.ts'

type Core = Pick<MemberCore, 'options' | 'engine' | 'status' | 'faultModel' | 'halt' | 'transmit' | 'ports'>

/** What a learner had committed when it found that a recovery has taken place. */
interface Doubt {
  readonly decided: Index
  /** The generation before the recovery. */
  readonly generation: number
}

/** The messages that a learner in doubt still handles. They may settle the doubt, or be needed for the recovery. */
const recoveryMessages: ReadonlySet<PeerMessage<unknown>['type']> = new Set([
  'historyEntry',
  'logSummary',
  'logReport',
  'logEnd',
  'restoreReport',
  'watermark',
])

/**
 * Halts a learner whose log may contradict that of its cluster.
 *
 * That can happen after most voters have lost data, for example because their volumes were restored from old copies.
 * The cluster may then recover from the best log that a voter has left. A learner's log is not considered, so the
 * learner may have applied entries that the recovery has discarded.
 *
 * Terms are divided into large ranges, called _generations_, and a recovery moves the term to a higher generation. When
 * a learner first sees a new generation, it is _in doubt_, and takes no part in the cluster. It continues once it knows
 * that the recovery has kept the earlier history at least as far as its own commit index:
 *
 * - Before the recovery, the voters report their commit indexes. One that is high enough settles the doubt at once.
 * - A learner that was stopped has missed or forgotten those reports. It asks the recovered cluster for the entry at its
 *   commit index, which must be from before the recovery.
 *
 * A voter whose summary shows other entries than the learner's ignores it, and sends only that summary. The learner
 * then halts as `forked` (../forks/README.md).
 *
 * For example, a learner has committed up to index 100, but the best voter's log ends at 90. After the recovery, entry
 * 100 is of the new generation, so the learner halts.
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
  private doubt: Doubt | undefined

  constructor(core: Core) {
    this.core = core
  }

  /**
   * While there is no leader, each peer reports its commit index (`decided`) and the voters that it knows. A report
   * counts only if its sender is one of those voters.
   */
  handleReport(from: NodeId, { decided, decidedTerm, voters }: LogReport): void {
    const isFromVoter = voters.includes(from)
    if (!isFromVoter) return

    if (voters.includes(this.core.options.self)) this.seenAsLearnerBy.delete(from)
    else this.seenAsLearnerBy.add(from)

    // A commit index from after the recovery says nothing about the entries that it has discarded.
    const generation = this.doubt?.generation ?? generationOf(this.core.status.term)
    if (generationOf(decidedTerm) > generation) return

    this.committedByVoter = Math.max(this.committedByVoter, decided)
    if (this.doubt !== undefined && this.doubt.decided <= decided) this.follow()
  }

  /**
   * Called when the engine has started. The new term may already be on disk, and no message would trigger the check
   * again. So the check is repeated here, as if the term had just changed from that of the last committed entry.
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
   * that message. An engine decides nothing of the recovered cluster's in that message, unless its log matches.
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

    this.doubt = { decided, generation: generationOf(term) }
    this.core.ports.log.warn(
      'the cluster has recovered from a reverted majority: this learner waits until the leader confirms that its ' +
        'writes were kept. A leader of 0.5.0 or earlier cannot, so upgrade it, or replace this learner',
    )
  }

  /** Whether the message must be dropped, because this learner is in doubt. Each heartbeat then repeats its question. */
  holdsBack(from: NodeId, { type }: PeerMessage<unknown>): boolean {
    const { doubt, core } = this
    if (doubt === undefined || recoveryMessages.has(type)) return false

    if (type === 'protocol')
      core.transmit(from, { type: 'historyQuery', term: core.status.term, decided: doubt.decided })
    return true
  }

  /** Only a member that has committed an entry since the recovery knows where the earlier history ends. */
  handleQuery(from: NodeId, query: HistoryQuery, summary: LogSummary | undefined): void {
    const { engine, status } = this.core
    if (generationOf(engine.snapshotAt(status.decided).term) < generationOf(query.term)) return

    const oldestKnown = status.snapshot?.index ?? 0
    // The summary still has the terms of most entries that a snapshot has replaced.
    const isCompacted = query.decided < oldestKnown
    const term = isCompacted && summary !== undefined ? termThrough(summary, query.decided) : undefined
    if (term !== undefined) return void this.core.transmit(from, { type: 'historyEntry', index: query.decided, term })

    const index = Math.min(Math.max(query.decided, oldestKnown), status.decided)
    this.core.transmit(from, { type: 'historyEntry', index, term: engine.snapshotAt(index).term })
  }

  /**
   * An entry of a later generation is either at the learner's commit index or before it, which the recovery has then
   * discarded. Or it is the end of a snapshot without a summary, which hides where the earlier history ended.
   */
  handleEntry({ index, term }: HistoryEntry): void {
    if (this.doubt === undefined) return

    if (generationOf(term) > this.doubt.generation) this.haltIfInDoubt()
    else if (index >= this.doubt.decided) this.follow()
  }

  /** Also called if the engine finds that the leader's log contradicts this member's. */
  haltIfInDoubt(): void {
    if (this.doubt === undefined) return

    const message =
      'the cluster has recovered from a reverted majority, and may have discarded writes that this learner has ' +
      'applied: remove the member and add it again with an empty directory'
    this.core.halt({ code: 'corrupt', message })
  }

  private follow(): void {
    this.doubt = undefined
    this.core.ports.log.info('the recovery has kept all writes that this learner has applied')
  }
}
