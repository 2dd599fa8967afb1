import { majority, type Index, type Membership, type NodeId } from '../../../core/index.ts'

/** What one member knows about memberships. Those whose entry is at or below `commitIndex` are decided. */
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
  /** The newest decided membership, with the index of its log entry. */
  private newestEntry: KnownMemberships['memberships'][number] | undefined

  /** Called after each event at a node. Adopts that node's newest decided membership, if it is the newest so far. */
  learnFrom({ memberships, commitIndex }: KnownMemberships): void {
    // Search backwards for the node's newest decided membership.
    for (let i = memberships.length - 1; i >= 0; i--) {
      const entry = memberships[i]
      if (entry === undefined || entry.index > commitIndex) continue
      // A node that is added later begins with an empty membership, which says nothing about the cluster.
      if (entry.membership.voters.length === 0) continue

      if (this.newestEntry === undefined || entry.index > this.newestEntry.index) this.newestEntry = entry
      return
    }
  }

  /** Undefined until some node has committed a membership. */
  get newest(): Membership | undefined {
    return this.newestEntry?.membership
  }

  /** Whether none of these nodes has the newest decided membership any more, because its only copies were damaged. */
  isLostTo(nodes: readonly KnownMemberships[]): boolean {
    const newestIndex = this.newestEntry?.index ?? 0
    return nodes.every(({ memberships }) => memberships.every(({ index }) => index < newestIndex))
  }

  /**
   * Returns every set of voters whose majority may still be needed for progress, if no further change is requested. The
   * sets come from the decided membership, and from the later ones in these nodes' logs, which may still be decided.
   */
  pendingVoterSets(nodes: readonly KnownMemberships[]): (readonly NodeId[])[] {
    const { newestEntry } = this
    if (newestEntry === undefined) return []

    const undecided = nodes.flatMap(({ memberships }) => memberships.filter(({ index }) => index > newestEntry.index))
    const voterSets = [newestEntry, ...undecided].flatMap(({ membership }) => voterSetsOf(membership))
    const distinct = new Map(voterSets.map((voters) => [voters.join(), voters]))
    return [...distinct.values()]
  }
}

/**
 * Returns the sets of voters that one membership involves. Its `joining` members become voters by themselves as they
 * catch up, in any order, so the voters may be joined by any subset of them. During a change of voters, the old ones
 * (`outgoing`) need a majority too.
 */
function voterSetsOf({ voters, outgoing, joining }: Membership): (readonly NodeId[])[] {
  let grown: (readonly NodeId[])[] = [voters]
  for (const id of joining) grown = grown.flatMap((before) => [before, [...before, id].toSorted()])
  return outgoing.length === 0 ? grown : [...grown, outgoing]
}

/**
 * Chooses candidates so that they include a majority of every voter set, and none of them could be left out. Earlier
 * candidates are preferred. Returns undefined if that is impossible, or if there are no voter sets.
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
