import type { Index, NodeId } from '../../../core/index.ts'
import type { Arena } from './arena.ts'
import { contestGoals } from './check-names.ts'
import type { Contestant } from './contestant.ts'
import type { ContestNode } from './contested-engine.ts'

/** The undecided end of one member's log. */
interface Suffix {
  readonly decided: Index
  /** Identifies each entry after `decided`. */
  readonly entries: readonly (string | undefined)[]
  /** The voters of an undecided membership change, if there is one. */
  readonly pendingVoters: string | undefined
}

/** Notes how deep the history of a contest has become. It looks at the members between two moves. */
export class DepthGoals<Message, Durable, State, Node extends ContestNode<State>> {
  private readonly arena: Arena<Message, Durable, State, Node>
  private readonly suffixes = new Map<NodeId, Suffix>()
  /** The different entries that any member has held at each index. */
  private readonly rivals = new Map<Index, Set<string>>()
  private hasHadLoneVoter = false

  constructor(arena: Arena<Message, Durable, State, Node>) {
    this.arena = arena
  }

  look(): void {
    const { members, reports, context } = this.arena
    for (const member of members) if (member.isUp && !member.status.repairing) this.lookAt(member)

    const voterCount = reports.memberships.newest?.voters.length ?? 0
    if (this.hasHadLoneVoter && voterCount > 1) context.reach(contestGoals.loneVoter)
    this.hasHadLoneVoter ||= voterCount === 1
  }

  private lookAt({ id, status, observer }: Contestant<Message, Durable, Node>): void {
    const { engine, context } = this.arena
    const { decided, lastIndex, compacted, membership } = status
    const entryAt = (index: Index): string | undefined => engine.view.entry(observer.node.state, index)

    const entries = Array.from({ length: Math.max(0, lastIndex - decided) }, (_, i) => entryAt(decided + 1 + i))
    for (const [i, entry] of entries.entries()) this.countRival(decided + 1 + i, entry)

    const before = this.suffixes.get(id)
    const pending = observer.known.memberships.find(({ index }) => index > decided && index <= lastIndex)
    this.suffixes.set(id, { decided, entries, pendingVoters: pending?.membership.voters.join() })
    if (before === undefined) return

    const isReplaced = (entry: string | undefined, i: number): boolean =>
      before.decided + 1 + i > compacted && entry !== entryAt(before.decided + 1 + i)
    if (before.entries.filter(isReplaced).length >= 5) context.reach(contestGoals.longSuffix)

    const isChangeGone = before.pendingVoters !== undefined && before.pendingVoters !== membership.voters.join()
    if (isChangeGone && compacted > before.decided) context.reach(contestGoals.snapshotOverChange)
  }

  private countRival(index: Index, entry: string | undefined): void {
    if (entry === undefined) return

    const rivals = this.rivals.get(index) ?? new Set()
    this.rivals.set(index, rivals.add(entry))
    if (rivals.size === 3) this.arena.context.reach(contestGoals.threeValues)
  }
}
