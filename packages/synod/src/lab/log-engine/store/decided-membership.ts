import { majority, type Index, type Membership, type NodeId } from '../../../core/index.ts'

/** The parts of a member's memberships that are read here. */
export interface KnownMemberships {
  readonly memberships: readonly { readonly index: Index; readonly membership: Membership }[]
  readonly commitIndex: Index
}

/** Tracks the newest membership that any node ever knew to be decided. A restarted node may have to relearn it. */
export class DecidedMembership {
  private placed: KnownMemberships['memberships'][number] | undefined

  /** Called after each event at a node. */
  look({ memberships, commitIndex }: KnownMemberships): void {
    for (let i = memberships.length - 1; i >= 0; i--) {
      const placed = memberships[i]
      // A node that is added later begins with an empty membership.
      if (placed === undefined || placed.index > commitIndex || placed.membership.voters.length === 0) continue
      if (this.placed === undefined || placed.index > this.placed.index) this.placed = placed
      return
    }
  }

  get newest(): Membership | undefined {
    return this.placed?.membership
  }

  /**
   * All voter sets whose majority may still be needed if no further change is requested:
   *
   * - that of the decided membership;
   * - those of later memberships in some node's log, which may still be decided;
   * - those that result as joining learners become voters, in any order.
   */
  pendingVoterSets(states: readonly KnownMemberships[]): (readonly NodeId[])[] {
    const { placed } = this
    if (placed === undefined) return []
    const ahead = states.flatMap(({ memberships }) => memberships.filter(({ index }) => index > placed.index))
    const voterSets = [placed, ...ahead].flatMap(({ membership }) => voterSetsOf(membership))
    return [...new Map(voterSets.map((voters) => [voters.join(), voters])).values()]
  }
}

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
  const isShort = (voters: readonly NodeId[], core: readonly NodeId[]): boolean =>
    core.filter((id) => voters.includes(id)).length < majority(voters.length)
  let core: NodeId[] = []
  for (const id of candidates) {
    if (voterSets.some((voters) => voters.includes(id) && isShort(voters, core))) core.push(id)
  }
  if (voterSets.length === 0 || voterSets.some((voters) => isShort(voters, core))) return undefined
  for (const id of core) {
    const without = core.filter((other) => other !== id)
    if (!voterSets.some((voters) => isShort(voters, without))) core = without
  }
  return core.toSorted()
}
