import {
  isJoint,
  isSameMembership,
  membersOf,
  type Electorate,
  type Index,
  type Invariant,
  type Membership,
  type NodeId,
  type SnapshotId,
  type Term,
} from '../../core/index.ts'
import { entryAt, lastIndex, membershipOf, placedMembership, termAt } from './log.ts'
import type { Entry, PlacedMembership } from './messages.ts'
import type { Role } from './state.ts'
import type { RaftNode, WatchedState } from './watched-state.ts'

// Raft's safety properties, which the simulator and the model checker check. `raftInvariants` at the end lists them.
//
// An invariant's `watch` is called once per run, and holds what the invariant remembers. It returns the check, which is
// called after each event with the node that handled it, and returns a description of the violation or undefined. The
// `precondition` says whether a bug could violate the invariant in this state, which the simulator counts.
//
// A node's `state` is its memory, and `durable` is what its disk would restore. `incarnation` counts its starts.
// `repair` is set while it is recovering journal records that it has lost.

/**
 * Compares entries of two nodes, which are different objects: each node has read its own from its disk or from a
 * message.
 */
function isSameEntry(a: Entry, b: Entry): boolean {
  if (a === b) return true
  if (a.term !== b.term) return false

  if (a.command === undefined || b.command === undefined) {
    return a.command === b.command && isSameMembership(a.membership, b.membership)
  }
  return (
    a.command.origin === b.command.origin &&
    a.command.sequence === b.command.sequence &&
    a.command.checksum === b.command.checksum
  )
}

/** Describes an entry in a violation's message. */
function entryText({ term, command, membership }: Entry): string {
  if (command !== undefined)
    return `the term ${term} command ${command.sequence} from ${command.origin} (checksum ${command.checksum})`
  return `the term ${term} ${membership === undefined ? 'no-op' : `membership (${membershipText(membership)})`}`
}

function membershipText({ voters, outgoing, learners, learnersNext, joining, autoLeave }: Membership): string {
  const lists = Object.entries({ voters, outgoing, learners, learnersNext, joining })
  const parts = lists.filter(([, ids]) => ids.length > 0).map(([name, ids]) => `${name} ${ids.join(' ')}`)
  return `${parts.join(', ')}${autoLeave ? ', leaves by itself' : ''}`
}

/** A cache for `fullText`. Memberships never change, and there are few. */
const texts = new WeakMap<Membership, string>()

/** Includes each member's metadata, so two memberships are equal exactly if their texts are. */
function fullText(membership: Membership): string {
  let text = texts.get(membership)
  if (text === undefined) {
    const { contacts } = membership
    const known = Object.keys(contacts).toSorted()
    text = [membershipText(membership), ...known.map((id) => `${id} at ${contacts[id]}`)].join(', ')
    texts.set(membership, text)
  }
  return text
}

/** At most one leader can be elected in a given term (§5.2). */
export const electionSafety: Invariant<RaftNode> = {
  name: 'election safety',
  precondition: ({ state }, nodes) => state.role === 'leader' && nodes.length > 1,
  watch: () => {
    const leaders = new Map<Term, NodeId>()
    return ({ id, state }) => {
      if (state.role !== 'leader') return undefined

      const leader = leaders.get(state.currentTerm)
      if (leader === undefined) leaders.set(state.currentTerm, id)
      if (leader === undefined || leader === id) return undefined
      return `${leader} and ${id} both lead term ${state.currentTerm}`
    }
  },
}

/** A leader never overwrites or deletes entries in its log; it only appends new ones (§5.3). */
export const leaderAppendOnly: Invariant<RaftNode> = {
  name: 'leader append-only',
  precondition: ({ state }) => state.role === 'leader',
  watch: () => {
    /** Each leader's last index at the previous check, and the term of that entry. */
    const leaders = new Map<NodeId, { incarnation: number; leaderTerm: Term; last: Index; term: Term | undefined }>()
    return ({ id, state, incarnation }) => {
      if (state.role !== 'leader') {
        leaders.delete(id)
        return undefined
      }

      const last = lastIndex(state)
      const before = leaders.get(id)
      if (before === undefined || before.leaderTerm !== state.currentTerm || before.incarnation !== incarnation) {
        leaders.set(id, { incarnation, leaderTerm: state.currentTerm, last, term: termAt(state, last) })
        return undefined
      }
      if (last === before.last) return undefined

      const kept =
        last > before.last && (before.last < state.compacted.index || termAt(state, before.last) === before.term)
      before.last = last
      before.term = termAt(state, last)
      return kept ? undefined : `${id}, leader of term ${state.currentTerm}, changed its log at ${last}`
    }
  },
}

/** Checks one entry, and returns a description of the violation or undefined. */
type EntryCheck = (index: Index, entry: Entry) => string | undefined

/** Returns a function that calls `visit` for each entry that a node did not have at the previous call. */
function trackNewEntries(): (node: RaftNode, visit: EntryCheck) => string | undefined {
  const seen = new Map<NodeId, { last: Index; term: Term | undefined }>()
  return ({ id, state }, visit) => {
    const last = lastIndex(state)
    const term = termAt(state, last)
    let before = seen.get(id)
    if (before?.last === last && before.term === term) return undefined
    if (before === undefined) {
      before = { last: 0, term: undefined }
      seen.set(id, before)
    }

    // If the previous last entry is gone, the log was truncated at an unknown point, so visit all of it.
    const kept = termAt(state, before.last) === before.term
    const first = kept ? Math.max(before.last, state.compacted.index) + 1 : state.compacted.index + 1
    before.last = last
    before.term = term

    for (let index = first; index <= last; index++) {
      const broken = visit(index, entryAt(state, index))
      if (broken !== undefined) return broken
    }
    return undefined
  }
}

/**
 * If two logs contain an entry with the same index and term, the logs are identical up to it (§5.3). By induction this
 * means: index and term determine the entry, and the term of the entry before it. So only new entries are checked.
 */
export const logMatching: Invariant<RaftNode> = {
  name: 'log matching',
  precondition: ({ state }) => state.role === 'follower' && state.commitIndex > 0,
  watch: () => {
    /** The first entry seen with each term and index, and the term of the entry before it. */
    const terms = new Map<Term, Map<Index, { readonly entry: Entry; readonly previousTerm: Term | undefined }>>()
    const visitNew = trackNewEntries()
    return (node) =>
      visitNew(node, (index, entry) => {
        let entries = terms.get(entry.term)
        if (entries === undefined) {
          entries = new Map()
          terms.set(entry.term, entries)
        }

        const previousTerm = termAt(node.state, index - 1)
        const first = entries.get(index)
        if (first === undefined) {
          entries.set(index, { entry, previousTerm })
          return undefined
        }
        if (first.previousTerm === previousTerm && isSameEntry(first.entry, entry)) return undefined

        const here = `${entryText(entry)} after term ${previousTerm}`
        const elsewhere = `${entryText(first.entry)} after term ${first.previousTerm}`
        return `entry ${index} of ${node.id} is ${here}, elsewhere it is ${elsewhere}`
      })
  },
}

/**
 * Collects the committed entry of each index in `known`, with the term in which it was committed: the leader that
 * commits it is the first to know. `learn` adds a node's new commits, and reports one that contradicts an earlier one.
 */
function committedEntries(): {
  readonly known: ReadonlyMap<Index, { readonly entry: Entry; readonly term: Term }>
  readonly learn: (node: RaftNode) => string | undefined
} {
  const known = new Map<Index, { readonly entry: Entry; readonly term: Term }>()
  const seen = new Map<NodeId, { incarnation: number; commitIndex: Index }>()
  const learn = ({ id, state, incarnation }: RaftNode): string | undefined => {
    let before = seen.get(id)
    if (before === undefined || before.incarnation !== incarnation) {
      before = { incarnation, commitIndex: 0 }
      seen.set(id, before)
    }

    const from = before.commitIndex
    before.commitIndex = state.commitIndex
    for (let index = Math.max(from, state.compacted.index) + 1; index <= state.commitIndex; index++) {
      const entry = entryAt(state, index)
      const earlier = known.get(index)
      if (earlier === undefined) known.set(index, { entry, term: state.currentTerm })
      else if (!isSameEntry(entry, earlier.entry))
        return `${id} decides ${entryText(entry)} at ${index}, where ${entryText(earlier.entry)} was decided`
    }
    return undefined
  }
  return { known, learn }
}

/** If a server has applied an entry at an index, no other server will ever apply a different one there (§5.4.3). */
export const stateMachineSafety: Invariant<RaftNode> = {
  name: 'state machine safety',
  precondition: ({ state }) => state.role === 'follower' && state.commitIndex > 0,
  watch: () => committedEntries().learn,
}

/** If an entry is committed in a term, it is present in the logs of the leaders of all later terms (§5.4). */
export const leaderCompleteness: Invariant<RaftNode> = {
  name: 'leader completeness',
  precondition: ({ state }) => state.role === 'leader' && state.termStart > 1,
  watch: () => {
    const { known, learn } = committedEntries()
    const elected = new Map<NodeId, { incarnation: number; leaderTerm: Term }>()
    /** Checks a leader's log once, at the first event in which it leads. */
    const checkNewLeader = ({ id, state, incarnation }: RaftNode): string | undefined => {
      if (state.role !== 'leader') return undefined

      const before = elected.get(id)
      if (before?.leaderTerm === state.currentTerm && before.incarnation === incarnation) return undefined
      elected.set(id, { incarnation, leaderTerm: state.currentTerm })

      for (const [index, committed] of known) {
        if (index <= state.compacted.index || committed.term >= state.currentTerm) continue
        const hasEntry = index <= lastIndex(state) && isSameEntry(entryAt(state, index), committed.entry)
        if (!hasEntry)
          return `${id} leads term ${state.currentTerm} without ${entryText(committed.entry)}, committed at ${index}`
      }
      return undefined
    }
    return (node) => {
      const broken = checkNewLeader(node)
      // Another invariant reports two nodes that decide differently.
      learn(node)
      return broken
    }
  },
}

/** Terms never go back, not even over a restart. What is committed never goes back while a server runs. */
export const monotonicity: Invariant<RaftNode> = {
  name: 'monotonicity',
  watch: () => {
    const seen = new Map<NodeId, { incarnation: number; durableTerm: Term; term: Term; commitIndex: Index }>()
    return ({ id, state, durable, incarnation }) => {
      const { currentTerm: term, commitIndex } = state
      const { currentTerm: durableTerm } = durable
      if (term < durableTerm) return `${id} is in term ${term}, and on its disk in ${durableTerm}`

      const before = seen.get(id)
      if (before === undefined) {
        seen.set(id, { incarnation, durableTerm, term, commitIndex })
        return undefined
      }

      // If the hard state could not be read, the known term begins anew. Such a member does not vote until it is
      // repaired.
      if (durableTerm < before.durableTerm && durable.repair === undefined)
        return `${id} went back from term ${before.durableTerm} on its disk`
      if (before.incarnation === incarnation && (term < before.term || commitIndex < before.commitIndex))
        return `${id} went back from term ${before.term}, commit index ${before.commitIndex}`

      before.incarnation = incarnation
      before.durableTerm = durableTerm
      before.term = term
      before.commitIndex = commitIndex
      return undefined
    }
  },
}

/**
 * A durable vote stays the same for its term (§5.2). Disk damage allows three exceptions:
 *
 * 1. A disk that has lost a candidate's vote for itself also ends the candidacy, so that vote elects nobody.
 * 2. A repair that ends in an earlier term has made sure that the candidate cannot win, unless it has won already.
 * 3. A repair may replace a lost vote with one for the member that has already won the term.
 */
export const oneVoteATerm: Invariant<RaftNode> = {
  name: 'one vote a term',
  precondition: ({ durable }, nodes) => durable.votedFor !== undefined && nodes.length > 1,
  watch: () => {
    /** For each member: the term on its disk at the previous check, and the vote that it has cast in each term. */
    const seen = new Map<NodeId, { term: Term; readonly votes: Map<Term, NodeId> }>()
    const leaders = new Map<Term, NodeId>()
    /** The members that are being repaired, and whose disks have no vote. */
    const withoutVote = new Set<NodeId>()
    const underRepair = new Set<NodeId>()
    return ({ id, state, durable: { votedFor, currentTerm, repair } }) => {
      if (state.role === 'leader') leaders.set(state.currentTerm, id)

      // `delete` says whether the member was in the set at the previous check. It is added back if it still belongs.
      const hadLostVote = withoutVote.delete(id)
      if (repair !== undefined && votedFor === undefined) withoutVote.add(id)
      const isRepairEnd = underRepair.delete(id) && repair === undefined
      if (repair !== undefined) underRepair.add(id)

      let before = seen.get(id)
      if (before === undefined) {
        before = { term: currentTerm, votes: new Map() }
        seen.set(id, before)
      }
      const { votes } = before

      // Exception 1.
      if (currentTerm < before.term) {
        for (const [term, vote] of votes) if (term > currentTerm && vote === id) votes.delete(term)
      }
      before.term = currentTerm

      // Exception 2.
      if (isRepairEnd) {
        for (const term of votes.keys()) if (term > currentTerm && !leaders.has(term)) votes.delete(term)
      }

      if (votedFor === undefined) return undefined

      // Exception 3.
      if (hadLostVote && leaders.get(currentTerm) === votedFor) votes.delete(currentTerm)

      const vote = votes.get(currentTerm)
      if (vote === undefined) votes.set(currentTerm, votedFor)
      if (vote === undefined || vote === votedFor) return undefined
      return `${id} votes for ${vote} and ${votedFor} in ${currentTerm}`
    }
  },
}

/**
 * Whatever is committed is on the disks of a quorum (§5.3): the copies that a leader counts survive a loss of power.
 */
export const durableQuorum: Invariant<RaftNode> = {
  name: 'durable quorum',
  precondition: ({ state }) => state.role === 'leader' && state.commitIndex > 0,
  watch: () => {
    /** The highest commit index that was checked. */
    let checked = 0
    /** Each node's membership at the previous check. */
    const inForce = new Map<NodeId, PlacedMembership>()
    /** How long the log on each disk was when it was last whole. */
    const reached = new Map<NodeId, Index>()
    return ({ id, state, durable }, nodes) => {
      const index = state.commitIndex

      if (durable.repair === undefined) reached.set(id, lastIndex(durable))
      const now = placedMembership(state)
      const before = inForce.get(id) ?? now
      inForce.set(id, now)

      if (index <= checked || state.role !== 'leader') return undefined
      checked = index

      const isOnQuorum = ({ membership }: PlacedMembership, committed: Index): boolean => {
        const term = termAt(state, committed)
        const holds = ({ durable: disk }: RaftNode): boolean =>
          committed < disk.compacted.index || termAt(disk, committed) === term
        // The member may have acknowledged the entry before its disk was damaged. It does not vote until it is
        // repaired, so a leader needs the votes of other members that have the entry (README, "Repair").
        const mayHaveLost = ({ id: other, durable: { repair } }: RaftNode): boolean =>
          repair !== undefined && committed <= (reached.get(other) ?? 0)
        const holders = nodes.filter((node) => holds(node) || mayHaveLost(node)).map((node) => node.id)
        return isQuorum(membership, holders)
      }

      // A leader that commits may append the next membership in the same event. Then the rest is counted by the new
      // one, but only if the one before it is committed.
      if (isOnQuorum(before, index) || (isOnQuorum(before, before.index) && isOnQuorum(now, index))) return undefined
      return `${id} commits ${index}, which is not on the disks of a quorum of ${membershipText(before.membership)}`
    }
  },
}

/** Counts votes by itself: a mistake in the protocol's own count must not hide in its check. */
function isQuorum({ voters, outgoing }: Electorate, ids: readonly NodeId[]): boolean {
  const hasMajorityOf = (half: readonly NodeId[]): boolean => {
    const count = half.filter((id) => ids.includes(id)).length
    return half.length === 0 || 2 * count > half.length
  }
  return hasMajorityOf(voters) && hasMajorityOf(outgoing)
}

/**
 * A leader has the durable votes of a quorum of its membership: of both halves of a joint one, and never of a learner
 * (Ongaro §4.3).
 */
export const electedByQuorum: Invariant<RaftNode> = {
  name: 'elected by a quorum',
  precondition: ({ state }) => state.role === 'leader',
  watch: () => {
    /** The voters for each term and candidate. */
    const votes = new Map<string, NodeId[]>()
    const last = new Map<NodeId, { readonly term: Term; readonly vote: NodeId | undefined }>()
    const elected = new Map<NodeId, Term>()
    const count = (id: NodeId, term: Term, vote: NodeId): void => {
      const ballot = `${term} ${vote}`
      const cast = votes.get(ballot) ?? []
      if (!cast.includes(id)) votes.set(ballot, [...cast, id])
    }
    return ({ id, state, durable: { currentTerm: term, votedFor: vote }, durableVotes = [] }) => {
      const before = last.get(id)
      if (before?.term !== term || before.vote !== vote) {
        last.set(id, { term, vote })
        if (vote !== undefined) count(id, term, vote)
        for (const earlier of durableVotes) count(id, earlier.term, earlier.vote)
      }

      if (state.role !== 'leader' || elected.get(id) === state.currentTerm) return undefined
      elected.set(id, state.currentTerm)

      const voted = votes.get(`${state.currentTerm} ${id}`) ?? []
      if (isQuorum(membershipOf(state), voted)) return undefined
      return `${id} leads term ${state.currentTerm} with votes from ${voted.join(', ')}, which is not a quorum of ${membershipText(membershipOf(state))}`
    }
  },
}

/**
 * A node that is not a voter in the last committed membership, nor in any later one, does not campaign (Ongaro §4.2.2).
 * Such nodes are learners and removed members.
 */
export const onlyVotersCampaign: Invariant<RaftNode> = {
  name: 'only voters campaign',
  precondition: ({ id, state }) => state.commitIndex > 0 && !isAnyVoter(state, id),
  watch: () => {
    const roles = new Map<NodeId, Role>()
    return ({ id, state }) => {
      const before = roles.get(id)
      roles.set(id, state.role)
      if (state.role === 'follower' || state.role === before || isAnyVoter(state, id)) return undefined
      return `${id} becomes ${state.role}, but is not a voter in ${membershipText(membershipOf(state))}`
    }
  },
}

/**
 * Whether the node votes in the last committed membership or in a later one. Called only when a node begins to
 * campaign.
 */
function isAnyVoter({ memberships, commitIndex }: WatchedState, id: NodeId): boolean {
  const committed = memberships.findLastIndex(({ index }) => index <= commitIndex)
  return memberships.some(
    ({ membership: { voters, outgoing } }, i) => i >= committed && (voters.includes(id) || outgoing.includes(id)),
  )
}

/** A leader that is not a voter in the committed membership has stepped down (Ongaro §4.2.2). */
export const removedLeaderStepsDown: Invariant<RaftNode> = {
  name: 'a removed leader goes',
  precondition: ({ id, state }) => state.role === 'leader' && !membershipOf(state).voters.includes(id),
  watch:
    () =>
    ({ id, state }) => {
      if (state.role !== 'leader') return undefined
      const { index, membership } = placedMembership(state)
      if (membership.voters.includes(id) || membership.outgoing.includes(id)) return undefined
      if (state.commitIndex < Math.max(index, state.termStart)) return undefined
      return `${id} leads, but is not a voter in ${membershipText(membership)}, committed at ${index}`
    },
}

/**
 * Two successive memberships have a common member in any two quorums. One of these must hold: at most one voter differs
 * (Ongaro §4.1); the second one is joint with the first; or the first one is joint, and the second is its target
 * (§4.3).
 */
export const stepByStep: Invariant<RaftNode> = {
  name: 'memberships change step by step',
  precondition: ({ state }) => changesVoters(state),
  watch: () => {
    const seen = new Map<NodeId, PlacedMembership>()
    return ({ id, state: { memberships } }) => {
      const newest = memberships.at(-1)
      if (newest === undefined || seen.get(id) === newest) return undefined

      seen.set(id, newest)
      for (const [i, { index, membership }] of memberships.entries()) {
        const before = memberships[i - 1]
        // A log that begins anew, on an added member or after a loss, begins with whichever membership is known.
        if (before === undefined || before.index === 0 || isStep(before.membership, membership)) continue
        return `${id} goes from ${membershipText(before.membership)} to ${membershipText(membership)} at ${index}`
      }
      return undefined
    }
  },
}

/** Whether the newest membership has other voters than the one before it. */
function changesVoters({ memberships }: WatchedState): boolean {
  const before = memberships.at(-2)?.membership.voters ?? []
  const after = memberships.at(-1)?.membership.voters ?? []
  return before.length > 0 && before.join() !== after.join()
}

/** Whether `after` may directly follow `before`, by the rules of `stepByStep`. */
function isStep(before: Membership, after: Membership): boolean {
  const same = (some: readonly NodeId[], others: readonly NodeId[]): boolean => some.join() === others.join()
  if (isJoint(after) && !isJoint(before)) return same(after.outgoing, before.voters)
  if (isJoint(before))
    return same(after.voters, before.voters) && (!isJoint(after) || same(after.outgoing, before.outgoing))

  const gone = before.voters.filter((id) => !after.voters.includes(id))
  const come = after.voters.filter((id) => !before.voters.includes(id))
  return gone.length + come.length <= 1
}

/**
 * A leader appends a membership only when the last one is committed, and an entry of its own term is (Ongaro §4.1, and
 * its correction of 2015). The first entry of all repeats the first membership.
 */
export const oneChangeAtATime: Invariant<RaftNode> = {
  name: 'one membership change at a time',
  precondition: ({ state }) => state.role === 'leader' && placedMembership(state).index > 1,
  watch: () => {
    const seen = new Map<NodeId, Index>()
    return ({ id, state }) => {
      const { index } = placedMembership(state)
      const before = seen.get(id)
      seen.set(id, index)

      if (state.role !== 'leader' || index === before || index <= Math.max(1, state.compacted.index)) return undefined
      if (entryAt(state, index).term !== state.currentTerm) return undefined

      if (state.commitIndex < state.termStart)
        return `${id} changes the membership at ${index} before an entry of term ${state.currentTerm} is committed`
      const open = state.memberships.find((placed) => placed.index > state.commitIndex && placed.index < index)
      if (open === undefined) return undefined
      return `${id} changes the membership at ${index}, but the change at ${open.index} is not committed`
    }
  },
}

/**
 * The memberships that a member uses are those of its log, from the last compacted one on: in force when appended,
 * taken back when truncated.
 */
export const membershipsOfTheLog: Invariant<RaftNode> = {
  name: 'memberships of the log',
  precondition: ({ state }) => placedMembership(state).index > 1,
  watch: () => {
    const visitNew = trackNewEntries()
    return (node) => {
      const { id, state } = node
      for (const { index, membership } of state.memberships) {
        if (index <= state.compacted.index) continue
        const entry = index <= lastIndex(state) ? entryAt(state, index).membership : undefined
        if (isSameMembership(entry, membership)) continue
        return `${id} uses the membership "${membershipText(membership)}" from entry ${index}, but has no such entry`
      }

      return visitNew(node, (index, { membership }) => {
        const isKnown = membership === undefined || state.memberships.some((placed) => placed.index === index)
        return isKnown ? undefined : `${id} does not use the membership at ${index}`
      })
    }
  },
}

/** A snapshot has the last membership that was decided up to its index, not one that its writer only had in its log. */
export const snapshotMembership: Invariant<RaftNode> = {
  name: 'membership of a snapshot',
  precondition: ({ state }) => state.snapshot !== undefined,
  watch: () => {
    const decided = new Map<Index, string>()
    const checked = new Map<NodeId, SnapshotId>()
    return ({ id, state }) => {
      for (const { index, membership } of state.memberships) {
        // Count only memberships whose index is exact: those still in the log, and the cluster's initial one.
        const isEntry = index > state.compacted.index || (index === 0 && membership.voters.length > 0)
        if (isEntry && index <= state.commitIndex && !decided.has(index)) decided.set(index, fullText(membership))
      }

      const { snapshot } = state
      if (snapshot === undefined || checked.get(id) === snapshot) return undefined
      checked.set(id, snapshot)

      const last = Math.max(...[...decided.keys()].filter((index) => index <= snapshot.index))
      const actual = fullText(snapshot.membership)
      const expected = decided.get(last)
      // A run may begin with a disk that already has a snapshot, whose membership was never seen in a log.
      if (expected === undefined || actual === expected) return undefined
      return `${id} has a snapshot at ${snapshot.index} with "${actual}"; decided was "${expected}"`
    }
  },
}

/**
 * A leader tracks the members of the newest membership, itself included, and removed members until they have learned of
 * their removal. It tracks no other nodes.
 */
export const leaderTracksMembers: Invariant<RaftNode> = {
  name: 'a leader follows its members',
  precondition: ({ state }) => state.role === 'leader',
  watch: () => {
    const members = new WeakMap<Membership, ReadonlySet<NodeId>>()
    return ({ id, state }) => {
      if (state.role !== 'leader') return undefined

      const membership = membershipOf(state)
      let expected = members.get(membership)
      if (expected === undefined) {
        expected = new Set(membersOf(membership))
        members.set(membership, expected)
      }

      for (const other in state.progress) {
        const isRemoved = state.progress[other]?.removedPeer !== undefined
        const isMember = expected.has(other) || other === id
        if (isMember && isRemoved) return `${id} tracks ${other} as removed, but it is a member`
        if (!isMember && !isRemoved) return `${id} tracks ${other}, which is not a member`
      }

      for (const other of expected) if (state.progress[other] === undefined) return `${id} does not track ${other}`
      return state.progress[id] === undefined ? `${id} does not track itself` : undefined
    }
  },
}

/** All properties of Figure 3 and Figure 2, and those that durability and membership changes add. */
export const raftInvariants: readonly Invariant<RaftNode>[] = [
  electionSafety,
  leaderAppendOnly,
  logMatching,
  leaderCompleteness,
  stateMachineSafety,
  monotonicity,
  oneVoteATerm,
  durableQuorum,
  electedByQuorum,
  onlyVotersCampaign,
  removedLeaderStepsDown,
  oneChangeAtATime,
  stepByStep,
  membershipsOfTheLog,
  snapshotMembership,
  leaderTracksMembers,
]
