import { isSameMembership } from '../../core/index.ts'
import type { Electorate, Index, Invariant, NodeId, Term } from '../../core/index.ts'
import { membershipText, trackNewEntries } from './invariant-helpers.ts'
import { entryAt, lastIndex, membershipOf, newestMembership, termAt } from './log.ts'
import {
  leaderTracksMembers,
  membershipsOfTheLog,
  oneChangeAtATime,
  onlyVotersCampaign,
  removedLeaderStepsDown,
  snapshotMembership,
  stepByStep,
} from './membership-invariants.ts'
import type { Entry, PlacedMembership } from './messages.ts'
import type { RaftNode } from './watched-state.ts'

// Raft's safety properties, which the simulator and the model checker check. `raftInvariants` at the end lists them,
// together with those of membership-invariants.ts. "§5.2" cites the Raft paper, and "Ongaro §4.3" the dissertation.
//
// An invariant has two functions:
//
// - `watch` is called once per run, and holds what the invariant remembers. It returns the check, which is called after
//   each event with the node that handled it. The check returns a description of the violation, or undefined.
// - `precondition` says whether a bug could violate the invariant in this state. It is used only for statistics.
//
// A node's `state` is its memory, and `durable` is what its disk would restore. `incarnation` counts its starts. In
// either state, `repair` is set while the node has lost journal records that its peers have not restored yet. On a
// leader, `termStart` is the index of the first entry of its term. `compacted` is the index and term of the last entry
// that was dropped from the log because a snapshot covers it.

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

/** A leader as it was at the previous check. */
interface SeenLeader {
  readonly incarnation: number
  readonly leaderTerm: Term
  /** The index of its last entry. */
  last: Index
  /** The term of that entry. */
  lastTerm: Term | undefined
}

/** A leader never overwrites or deletes entries in its log; it only appends new ones (§5.3). */
export const leaderAppendOnly: Invariant<RaftNode> = {
  name: 'leader append-only',
  precondition: ({ state }) => state.role === 'leader',
  watch: () => {
    const leaders = new Map<NodeId, SeenLeader>()
    return ({ id, state, incarnation }) => {
      if (state.role !== 'leader') {
        leaders.delete(id)
        return undefined
      }

      const last = lastIndex(state)
      const before = leaders.get(id)
      if (before === undefined || before.leaderTerm !== state.currentTerm || before.incarnation !== incarnation) {
        leaders.set(id, { incarnation, leaderTerm: state.currentTerm, last, lastTerm: termAt(state, last) })
        return undefined
      }
      if (last === before.last) return undefined

      // The log must have grown, and still have its previous last entry, unless that is compacted by now.
      const hasOldEnd = before.last < state.compacted.index || termAt(state, before.last) === before.lastTerm
      const isExtension = last > before.last && hasOldEnd
      before.last = last
      before.lastTerm = termAt(state, last)
      return isExtension ? undefined : `${id}, leader of term ${state.currentTerm}, changed its log at ${last}`
    }
  },
}

/**
 * If two logs contain an entry with the same index and term, the logs are identical up to it (§5.3).
 *
 * It is enough to check each new entry once: any two entries with the same index and term must be equal, and so must
 * the terms of the entries before them. The rest follows by induction.
 */
export const logMatching: Invariant<RaftNode> = {
  name: 'log matching',
  precondition: ({ state }) => state.role === 'follower' && state.commitIndex > 0,
  watch: () => {
    /** The first entry seen with each term and index, and the term of the entry before it. */
    const entriesByTerm = new Map<
      Term,
      Map<Index, { readonly entry: Entry; readonly previousTerm: Term | undefined }>
    >()
    // `visitNew` calls the function for each entry that is new in the node's log, and returns the first violation.
    const visitNew = trackNewEntries()
    return (node) =>
      visitNew(node, (index, entry) => {
        let entries = entriesByTerm.get(entry.term)
        if (entries === undefined) {
          entries = new Map()
          entriesByTerm.set(entry.term, entries)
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
 * Collects the committed entries of all nodes.
 *
 * - `known` has the entry of each index, and the term in which it was committed. That is the current term of the first
 *   node that is seen to commit it, which is always the leader.
 * - `learn` adds a node's new commits. It returns a violation if one of them contradicts `known`.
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
      const violation = checkNewLeader(node)
      // Ignore the result: `stateMachineSafety` already reports contradicting commits.
      learn(node)
      return violation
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

      // A node that has lost records may have forgotten its term. That is safe, because it does not vote meanwhile.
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

/** What `oneVoteATerm` remembers about one node's disk. */
interface SeenVoter {
  /** The vote that the node has cast in each term. */
  readonly votes: Map<Term, NodeId>
  /** The term on the disk at the previous check. */
  term: Term
  /** Whether the disk then had lost records. */
  wasUnderRepair: boolean
  /** Whether the disk then had a vote for that term. */
  hadVote: boolean
}

/**
 * A node never changes a vote that is on its disk within the same term (§5.2). After disk damage, there are three cases
 * in which a forgotten vote is harmless, and no longer counts:
 *
 * 1. The node has lost a vote for itself. Its candidacy is lost with it, so that vote elects nobody.
 * 2. The node has lost a vote in, say, term 7, and its repair ends in term 6, while term 7 has no leader. The repair
 *    has then made sure that the candidate of term 7 can no longer win.
 * 3. The node has lost a vote, and its repair records one for the node that has already won that term. The election is
 *    over, so the new vote cannot produce a second leader.
 */
export const oneVoteATerm: Invariant<RaftNode> = {
  name: 'one vote a term',
  precondition: ({ durable }, nodes) => durable.votedFor !== undefined && nodes.length > 1,
  watch: () => {
    const seen = new Map<NodeId, SeenVoter>()
    const leaders = new Map<Term, NodeId>()
    return ({ id, state, durable: { votedFor, currentTerm, repair } }) => {
      if (state.role === 'leader') leaders.set(state.currentTerm, id)

      let voter = seen.get(id)
      if (voter === undefined) {
        voter = { votes: new Map(), term: currentTerm, wasUnderRepair: false, hadVote: false }
        seen.set(id, voter)
      }
      const { votes } = voter

      // Compare the disk with the previous check, and remember it for the next one.
      const hasTermGoneBack = currentTerm < voter.term
      const isRepairEnd = voter.wasUnderRepair && repair === undefined
      const hadLostVote = voter.wasUnderRepair && !voter.hadVote
      voter.term = currentTerm
      voter.wasUnderRepair = repair !== undefined
      voter.hadVote = votedFor !== undefined

      // Case 1: forget the node's votes for itself in the lost terms.
      if (hasTermGoneBack) {
        for (const [term, vote] of votes) if (term > currentTerm && vote === id) votes.delete(term)
      }

      // Case 2: forget the votes in later terms that have no leader.
      if (isRepairEnd) {
        for (const term of votes.keys()) if (term > currentTerm && !leaders.has(term)) votes.delete(term)
      }

      if (votedFor === undefined) return undefined

      // Case 3: the repair has recorded a vote for the winner.
      if (hadLostVote && leaders.get(currentTerm) === votedFor) votes.delete(currentTerm)

      // The check itself: the vote on the disk must equal the one that is remembered for this term, if there is one.
      const vote = votes.get(currentTerm)
      if (vote === undefined) votes.set(currentTerm, votedFor)
      if (vote === undefined || vote === votedFor) return undefined
      return `${id} votes for ${vote} and ${votedFor} in ${currentTerm}`
    }
  },
}

/**
 * Whatever is committed is on the disks of a quorum (§5.3): the copies that a leader counts survive a loss of power.
 *
 * The check runs whenever a leader commits a higher index than any before. It looks only at that entry, because a disk
 * that has it has all earlier ones too.
 */
export const durableQuorum: Invariant<RaftNode> = {
  name: 'durable quorum',
  precondition: ({ state }) => state.role === 'leader' && state.commitIndex > 0,
  watch: () => {
    /** The highest commit index that was checked. */
    let checkedThrough = 0
    /** Each node's membership at the previous check. */
    const previousMemberships = new Map<NodeId, PlacedMembership>()
    /** How far each node may have acknowledged entries. It goes on to do so during a repair, once it knows its term. */
    const acknowledgedLength = new Map<NodeId, Index>()
    return ({ id, state, durable }, nodes) => {
      const index = state.commitIndex

      const earlierLength = acknowledgedLength.get(id) ?? 0
      if (durable.repair === undefined) acknowledgedLength.set(id, lastIndex(durable))
      else if (durable.repair.hardState) acknowledgedLength.set(id, Math.max(earlierLength, lastIndex(durable)))

      // The node's membership after and before this event, each with the index of its entry.
      const current = newestMembership(state)
      const previous = previousMemberships.get(id) ?? current
      previousMemberships.set(id, current)

      if (index <= checkedThrough || state.role !== 'leader') return undefined
      checkedThrough = index

      /** Whether the leader's entry at the index `committed` is on the disks of a quorum of this membership. */
      const isOnQuorum = ({ membership }: PlacedMembership, committed: Index): boolean => {
        const term = termAt(state, committed)
        // A disk holds the entry if its snapshot covers the index, or if its log has the same term there.
        const holds = ({ durable: disk }: RaftNode): boolean =>
          committed < disk.compacted.index || termAt(disk, committed) === term
        // A node under repair counts too, if it may have acknowledged the entry before its disk was damaged. It does
        // not vote until it is repaired, so it cannot help to elect a leader that lacks the entry.
        const mayHaveLost = ({ id: other, durable: { repair } }: RaftNode): boolean =>
          repair !== undefined && committed <= (acknowledgedLength.get(other) ?? 0)
        const holders = nodes.filter((node) => holds(node) || mayHaveLost(node)).map((node) => node.id)
        return isQuorum(membership, holders)
      }

      // Normally the entry needs a quorum of the membership from before this event.
      if (isOnQuorum(previous, index)) return undefined

      // But the membership may change in the middle of an event. For example, all this can happen in one:
      //
      // 1. An acknowledgement commits entry 1, a joint membership (`previous`). That needs a quorum of that membership.
      // 2. The leader therefore appends the final membership (`current`), which takes effect at once.
      // 3. Another acknowledgement commits entry 2 (`index`), which now needs only a quorum of the final membership.
      if (isOnQuorum(previous, previous.index) && isOnQuorum(current, index)) return undefined
      return `${id} commits ${index}, which is not on the disks of a quorum of ${membershipText(previous.membership)}`
    }
  },
}

/**
 * Whether `ids` include a majority of the voters, and during a change also a majority of the old (`outgoing`) voters.
 * This does not use the protocol's own counting, whose bugs would then go unnoticed.
 */
function isQuorum({ voters, outgoing }: Electorate, ids: readonly NodeId[]): boolean {
  const hasMajorityOf = (group: readonly NodeId[]): boolean => {
    const count = group.filter((id) => ids.includes(id)).length
    return group.length === 0 || 2 * count > group.length
  }
  return hasMajorityOf(voters) && hasMajorityOf(outgoing)
}

/**
 * A leader has the durable votes of a quorum. While the voters change, it needs a majority of both the old and the new
 * ones (Ongaro §4.3). Votes of learners do not count.
 */
export const electedByQuorum: Invariant<RaftNode> = {
  name: 'elected by a quorum',
  precondition: ({ state }) => state.role === 'leader',
  watch: () => {
    /** Who has voted for a candidate in a term. The key is "term candidate". */
    const supporters = new Map<string, NodeId[]>()
    /** The term and vote on each node's disk at its previous check. */
    const seen = new Map<NodeId, { readonly term: Term; readonly vote: NodeId | undefined }>()
    /** The last term in which each node's election was checked. */
    const elected = new Map<NodeId, Term>()
    const addVote = (voter: NodeId, term: Term, candidate: NodeId): void => {
      const key = `${term} ${candidate}`
      const soFar = supporters.get(key) ?? []
      if (!soFar.includes(voter)) supporters.set(key, [...soFar, voter])
    }
    return ({ id, state, durable: { currentTerm: term, votedFor: vote }, durableVotes = [] }) => {
      const before = seen.get(id)
      if (before?.term !== term || before.vote !== vote) {
        seen.set(id, { term, vote })
        if (vote !== undefined) addVote(id, term, vote)
        // One sync may have saved several votes. The disk's state shows only the last, so add those in `durableVotes`.
        for (const earlier of durableVotes) addVote(id, earlier.term, earlier.vote)
      }

      // Check each leader once, when it is first seen to lead.
      if (state.role !== 'leader' || elected.get(id) === state.currentTerm) return undefined
      elected.set(id, state.currentTerm)

      const voted = supporters.get(`${state.currentTerm} ${id}`) ?? []
      if (isQuorum(membershipOf(state), voted)) return undefined
      return `${id} leads term ${state.currentTerm} with votes from ${voted.join(', ')}, which is not a quorum of ${membershipText(membershipOf(state))}`
    }
  },
}

/** The properties in Figures 2 and 3 of the Raft paper, and those that durability and membership changes add. */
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
