import { majority, type Index, type Membership, type NodeId } from '../../../core/index.ts'

/** The parts of a member's memberships that are read here. */
export interface KnownMemberships {
  /** The memberships in the member's log, oldest first, each with the index of its entry. */
  readonly memberships: readonly { readonly index: Index; readonly membership: Membership }[]
  readonly commitIndex: Index
}

/**
 * Tracks the newest membership that any node of a simulated run ever knew to be decided. The run's checks need it from
 * outside the nodes, because a restarted node may have to relearn it.
 */
export class DecidedMembership {
  /** That membership, with the index of its log entry. */
  private logged: KnownMemberships['memberships'][number] | undefined

  /** Called after each event at a node. Adopts the node's newest committed membership, if it is newer than ours. */
  look({ memberships, commitIndex }: KnownMemberships): void {
    for (let i = memberships.length - 1; i >= 0; i--) {
      const logged = memberships[i]
      // A node that is added later begins with an empty membership.
      if (logged === undefined || logged.index > commitIndex || logged.membership.voters.length === 0) continue

      if (this.logged === undefined || logged.index > this.logged.index) this.logged = logged
      return
    }
  }

  /** Undefined until some node has committed a membership. */
  get newest(): Membership | undefined {
    return this.logged?.membership
  }

  /**
   * All voter sets whose majority may still be needed if no further change is requested:
   *
   * - that of the decided membership;
   * - those of later memberships in some node's log, which may still be decided;
   * - those that result as joining learners become voters, in any order.
   */
  pendingVoterSets(states: readonly KnownMemberships[]): (readonly NodeId[])[] {
    const { logged } = this
    if (logged === undefined) return []

    const ahead = states.flatMap(({ memberships }) => memberships.filter(({ index }) => index > logged.index))
    const voterSets = [logged, ...ahead].flatMap(({ membership }) => voterSetsOf(membership))
    const distinct = new Map(voterSets.map((voters) => [voters.join(), voters]))
    return [...distinct.values()]
  }
}

/** Returns the voters with each subset of the joining members added, and the outgoing voters of a joint membership. */
function voterSetsOf({ voters, outgoing, joining }: Membership): (readonly NodeId[])[] {
  let grown: (readonly NodeId[])[] = [voters]
  for (const id of joining) grown = grown.flatMap((before) => [before, [...before, id].toSorted()])
  return outgoing.length === 0 ? grown : [...grown, outgoing]
}

/**
 * Returns a minimal set with a majority of each voter set, or undefined if none exists. Earlier candidates are
 * preferred.
 */
export function quorumOfAll(
  candidates: readonly NodeId[],
  voterSets: readonly (readonly NodeId[])[],
): readonly NodeId[] | undefined {
  const lacksMajority = (voters: readonly NodeId[], chosen: readonly NodeId[]): boolean =>
    chosen.filter((id) => voters.includes(id)).length < majority(voters.length)

  // Take each candidate that some voter set still needs.
  let chosen: NodeId[] = []
  for (const id of candidates) {
    if (voterSets.some((voters) => voters.includes(id) && lacksMajority(voters, chosen))) chosen.push(id)
  }
  if (voterSets.length === 0 || voterSets.some((voters) => lacksMajority(voters, chosen))) return undefined

  // A later choice may have made an earlier one unnecessary.
  for (const id of chosen) {
    const without = chosen.filter((other) => other !== id)
    if (!voterSets.some((voters) => lacksMajority(voters, without))) chosen = without
  }
  return chosen.toSorted()
}
