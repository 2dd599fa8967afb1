import type { Index, Membership, NodeId } from './contract.ts'

// A member that has lost journal records may have forgotten a vote that it cast. Before it votes again, it must ask
// everyone for whom it could have voted. This file works out who that is, for both Raft and Multi-Paxos.
//
// The member's own records may be out of date, so the peers' responses can change whom it must ask. Suppose that its
// records list the members a, b and c, and that c has since been replaced by d. Once a peer reports that change as
// committed, d must be asked. And c must still be asked, as long as the report of a current member lists c.
//
// That relies on some peer having seen each change. A cluster's _only voter_ decides without its peers, so it may have
// added voters of which none of them knows. The reports must therefore lead past every such membership:
//
// - A peer sends no report while the asking member is the only voter of its newest membership (`isOnlyVoter`).
// - The asking member does not rely on reports that know no more than its own records (`mayHaveUnknownPeers`).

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

/** Whether this membership leaves `id` to decide alone, once any outgoing voters have left. */
export function isOnlyVoter(id: NodeId, membership: Membership | undefined): boolean {
  return membership?.voters.length === 1 && membership.voters[0] === id
}

/**
 * Whether `self` may have been the only voter, and no report shows what came after that. `newest` is the newest
 * membership in its own readable records.
 */
export function mayHaveUnknownPeers(
  self: NodeId,
  newest: { readonly index: Index; readonly membership: Membership } | undefined,
  reports: Readonly<Record<NodeId, Report>>,
): boolean {
  // A member that has just been added reports a membership without members, or none.
  const reported = Object.values(reports).flatMap(({ memberships }) => memberships)
  const withMembers = reported.filter(({ members }) => members.length > 0)

  if (newest === undefined || newest.membership.voters.length === 0) return withMembers.length === 0
  return isOnlyVoter(self, newest.membership) && withMembers.every(({ index }) => index <= newest.index)
}

function membersIn(memberships: readonly PlacedMembers[]): NodeId[] {
  return memberships.flatMap(({ members }) => members)
}
