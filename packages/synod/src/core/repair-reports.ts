import type { Index, NodeId } from './contract.ts'

// A member that has lost journal records may have forgotten a vote that it cast. Before it votes again, it must ask
// everyone for whom it could have voted. This file works out who that is, for both Raft and Multi-Paxos.
//
// The member's own records may be out of date, so the peers' responses can change whom it must ask. Suppose that its
// records list the members a, b and c, and that c has since been replaced by d. Once a peer reports that change as
// committed, d must be asked. And c must still be asked, as long as the report of a current member lists c.

/** The members of the cluster according to the log entry at `index`. */
interface PlacedMembers {
  readonly index: Index
  readonly members: readonly NodeId[]
}

/** A peer's latest response to the member that has lost records. */
interface Report {
  /**
   * The peer's latest committed membership, followed by any uncommitted ones in its log. The peer could vote for any
   * member of these.
   */
  readonly memberships: readonly PlacedMembers[]
}

/**
 * Returns the peers from which `self` still needs a report. `known` has the memberships in its own readable records,
 * and `reports` the responses so far.
 */
export function awaitedPeers(
  self: NodeId,
  known: readonly PlacedMembers[],
  reports: Readonly<Record<NodeId, Report>>,
): NodeId[] {
  // Find the newest membership that any peer knows to be committed. Its members count as current, and so do those of
  // all later memberships.
  const reported = Object.values(reports).map(({ memberships }) => memberships)
  const newestCommitted = Math.max(0, ...reported.map(([first]) => first?.index ?? 0))
  const allMemberships = [...known, ...reported.flat()]
  const current = membersIn(allMemberships.filter(({ index }) => index >= newestCommitted))

  // A removed member may not know of its removal. It can still win an election with the votes of members that do not
  // know of it either. So it must be asked too, as long as a current member's report names it.
  const stillNamed = current.flatMap((id) => membersIn(reports[id]?.memberships ?? []))

  const peers = new Set([...current, ...stillNamed])
  return [...peers].filter((id) => id !== self && !Object.hasOwn(reports, id)).toSorted()
}

function membersIn(memberships: readonly PlacedMembers[]): NodeId[] {
  return memberships.flatMap(({ members }) => members)
}
