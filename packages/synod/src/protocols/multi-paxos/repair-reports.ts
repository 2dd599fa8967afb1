import { membersOf, type Membership, type NodeId } from '../../core/index.ts'
import { electorsOf, noOpsThrough, openElectorates, voteResultOfAll } from './configuration.ts'
import { acceptedAt, lastIndex } from './log.ts'
import type { PlacedMembers, PlacedMembership, Repair, TellPromise } from './messages.ts'
import type { MultiPaxosState } from './state.ts'

// Whom a member under repair must hear from. Its own records may be out of date, so each peer's _report_ names the
// members that the peer knows, and those must report too.
//
// The reports lead to the newest voters, one change at a time. A membership is chosen by a majority of the previous
// voters. If all of those report, one of them has therefore accepted it, and names it or a later one. Suppose that the
// records of a list a, b and c, and that a and b have since chosen to add d. Then b names d, even if it never learned
// that the change was chosen.
//
// That chain breaks at a cluster's _only voter_, which chooses changes without its peers. Two rules cover this:
//
// - A peer sends no report while the asking member may be the only voter (`mayHaveGoneOnAlone`).
// - The asking member does not rely on reports that know no more than its own records (`mayHaveUnknownPeers`).

/** The latest report of each peer. */
type Reports = Readonly<Record<NodeId, Pick<TellPromise, 'memberships'>>>

// The reporting peer

/**
 * Whether the asking member is the only voter of the latest membership, or of one that may have been chosen since. It
 * may then have chosen anything without this member, whose report would understate what it has lost.
 */
export function mayHaveGoneOnAlone(state: MultiPaxosState, asking: NodeId): boolean {
  const possible = [...state.memberships.slice(-1), ...undecidedMemberships(state)]
  return possible.some(({ membership }) => isOnlyVoter(asking, membership))
}

/** Returns the lists of members for a report. The first one is always of a decided membership. */
export function possibleCandidates(state: MultiPaxosState, alpha: number): PlacedMembers[] {
  const latest = state.memberships.at(-1)
  if (latest === undefined) return []

  // A learner that has just been added knows no voters, so nothing connects what it has accepted with the decided log.
  // The asking member must not take such a value for a membership that was chosen (see `mayHaveUnknownPeers`).
  const current = withoutLeavingVoters(latest)
  if (current.members.length === 0) return [current]

  const undecided = undecidedMemberships(state).map(withoutLeavingVoters)
  return [...formerVoters(state, current, alpha), current, ...undecided]
}

/** The memberships that this member has accepted, but not decided. Any of them may have been chosen. */
function undecidedMemberships(state: MultiPaxosState): PlacedMembership[] {
  const undecided: PlacedMembership[] = []
  for (let index = state.decided + 1; index <= lastIndex(state); index++) {
    const membership = acceptedAt(state, index)?.value.membership
    if (membership !== undefined) undecided.push({ index, membership })
  }
  return undecided
}

/**
 * A new membership takes effect only `alpha` slots after it is decided. Until then, the former voters may still be
 * candidates. And until the new voters have chosen a value, only the former ones may know the highest round. So they are
 * named until the change's last no-op is decided. Returns them as one list, with the slot of the previous membership, or
 * nothing if they are all among the `current` members.
 *
 * A restart cannot make this member accept a former voter again, because a member writes its decisions to the journal
 * during a membership change.
 */
function formerVoters(state: MultiPaxosState, current: PlacedMembers, alpha: number): PlacedMembers[] {
  // If the change came in a snapshot, there is no previous membership. The latest one is then joint, and has both.
  const isChanging = state.decided < noOpsThrough(state, alpha)
  const beforeAndAfter = isChanging ? state.memberships.slice(-2).map(({ membership }) => membership) : []
  const electors = electorsOf([...openElectorates(state, alpha), ...beforeAndAfter])
  if (electors.every((id) => current.members.includes(id))) return []

  return [{ index: state.memberships.at(-2)?.index ?? 0, members: electors }]
}

// The member under repair

/**
 * Returns the members that the readable records name, from which `awaitedPeers` chooses whom to wait for. There are up
 * to two lists, each labeled with a slot (`index`):
 *
 * - Every member that was ever mentioned. This list gets slot 0, so that any newer membership supersedes it.
 * - The members of the latest membership, with the slot in which that was chosen.
 *
 * For example, slot 20 has removed d from a, b, c and d. The lists are "a b c d" at slot 0 and "a b c" at slot 20, so
 * at first d is asked too. Once a peer confirms the membership of slot 20, `awaitedPeers` disregards the older list.
 * The repair then stops waiting for d, unless another member's report still names it.
 */
export function membersInRecords({ memberships }: MultiPaxosState, repair: Repair): PlacedMembers[] {
  // Members are named in two places: in the repair's own list, and in the memberships that the log has chosen.
  const logged = memberships.flatMap(({ membership }) => membersOf(membership))
  const all = { index: 0, members: [...new Set([...membersIn(repair.members), ...logged])] }

  const latest = memberships.at(-1)
  return latest === undefined ? [all] : [all, withoutLeavingVoters(latest)]
}

/** Returns the peers from which `self` still needs a report. `recorded` is the result of `membersInRecords`. */
export function awaitedPeers(self: NodeId, recorded: readonly PlacedMembers[], reports: Reports): NodeId[] {
  // Find the newest membership with which a report begins. It is decided, and so are all slots of earlier voters. Its
  // members count as current, and so do those of all later memberships.
  const reported = Object.values(reports).map(({ memberships }) => memberships)
  const newestDecided = Math.max(0, ...reported.map(([first]) => first?.index ?? 0))
  const allMemberships = [...recorded, ...reported.flat()]
  const current = membersIn(allMemberships.filter(({ index }) => index >= newestDecided))

  // A removed member may not know of its removal. It can still win an election with the promises of members that do not
  // know of it either. So it must be asked too, as long as a current member's report names it.
  const stillNamed = current.flatMap((id) => membersIn(reports[id]?.memberships ?? []))

  const peers = new Set([...current, ...stillNamed])
  return [...peers].filter((id) => id !== self && !Object.hasOwn(reports, id)).toSorted()
}

/**
 * Whether `self` may have been the only voter, and no report shows what came after that. `newest` is the newest
 * membership that it has decided.
 */
export function mayHaveUnknownPeers(self: NodeId, newest: PlacedMembership | undefined, reports: Reports): boolean {
  // A member that has just been added reports a membership without members, or none.
  const reported = Object.values(reports).flatMap(({ memberships }) => memberships)
  const withMembers = reported.filter(({ members }) => members.length > 0)

  if (newest === undefined || newest.membership.voters.length === 0) return withMembers.length === 0
  return isOnlyVoter(self, newest.membership) && withMembers.every(({ index }) => index <= newest.index)
}

/**
 * Whether a quorum of the current voters has reported. Reports do not say which members vote, so only those count that
 * name no membership beyond this member's decided slots. If they are a quorum, no such membership was chosen.
 *
 * Any other report must not hold up the repair. It may name a membership that is never chosen, in a slot that an idle
 * cluster never reaches.
 */
export function hasQuorumReported(state: MultiPaxosState, alpha: number): boolean {
  const votes: Record<NodeId, boolean> = {}
  for (const [id, { memberships }] of Object.entries(state.reports ?? {})) {
    votes[id] = memberships.every(({ index }) => index <= state.decided)
  }

  // Like an election, this needs a majority of each set of voters that is responsible for one of the open slots.
  return voteResultOfAll(openElectorates(state, alpha), votes) === 'won'
}

/** The members that remain once this membership has fully taken effect. `learnersNext` are voters being demoted. */
function withoutLeavingVoters({ index, membership }: PlacedMembership): PlacedMembers {
  const { voters, learners, learnersNext } = membership
  return { index, members: [...voters, ...learners, ...learnersNext] }
}

/** Whether this membership leaves `id` to decide alone, once any outgoing voters have left. */
function isOnlyVoter(id: NodeId, { voters }: Membership): boolean {
  return voters.length === 1 && voters[0] === id
}

function membersIn(memberships: readonly PlacedMembers[]): NodeId[] {
  return memberships.flatMap(({ members }) => members)
}
