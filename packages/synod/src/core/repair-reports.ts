import type { Index, NodeId } from './contract.ts'

/** The members according to one entry of the log. */
interface PlacedMembers {
  readonly index: Index
  readonly members: readonly NodeId[]
}

/** A peer's latest response to a member that has lost records. */
interface Report {
  /** Everyone for whom the peer may still vote: its latest committed membership, followed by the later ones. */
  readonly memberships: readonly PlacedMembers[]
}

/**
 * Whom a member that has lost journal records must still hear from, in Raft and Multi-Paxos. `known` has the members
 * according to its own readable records.
 *
 * Returns the peers that may hold a vote which `self` has forgotten, and that have not reported yet. These are all
 * current members, and every former member that one of them still names. A removed member may not know of its removal,
 * and can win with the vote of any member that does not know of it either.
 */
export function awaitedPeers(
  self: NodeId,
  known: readonly PlacedMembers[],
  reports: Readonly<Record<NodeId, Report>>,
): NodeId[] {
  const reported = Object.values(reports).map(({ memberships }) => memberships)
  // The index of the newest membership that any peer knows to be committed. It and all later ones count as current.
  const committed = Math.max(0, ...reported.map(([first]) => first?.index ?? 0))

  const allMemberships = [...known, ...reported.flat()]
  const current = membersIn(allMemberships.filter(({ index }) => index >= committed))
  const stillNamed = current.flatMap((id) => membersIn(reports[id]?.memberships ?? []))

  const peers = new Set([...current, ...stillNamed])
  return [...peers].filter((id) => id !== self && !Object.hasOwn(reports, id)).toSorted()
}

function membersIn(memberships: readonly PlacedMembers[]): NodeId[] {
  return memberships.flatMap(({ members }) => members)
}
