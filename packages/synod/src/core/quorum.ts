import type { Index, Membership, NodeId } from './contract.ts'

/** Returns the smallest number that is more than half of `members`. */
export function majority(members: number): number {
  return Math.floor(members / 2) + 1
}

export type VoteResult = 'won' | 'lost' | 'pending'

/**
 * The voters whose majorities are needed: a majority of `voters` and, while `outgoing` is not empty, one of `outgoing`
 * as well. During a membership change, `voters` are the new voters and `outgoing` the old ones (C_old,new of Ongaro
 * §4.3). Each of the two lists is called a _half_ below.
 */
export type Electorate = Pick<Membership, 'voters' | 'outgoing'>

/**
 * The outcome of an election. `votes` has the voters that have responded. A win needs both majorities, and one lost
 * majority loses the election.
 */
export function voteResult({ voters, outgoing }: Electorate, votes: Readonly<Record<NodeId, boolean>>): VoteResult {
  const incoming = voteResultOf(voters, votes)
  const old = voteResultOf(outgoing, votes)
  if (incoming === 'lost' || old === 'lost') return 'lost'
  return incoming === 'won' ? old : incoming
}

/** The highest index that both majorities have acknowledged; a voter without an acknowledgement counts as 0. */
export function committedIndex(
  { voters, outgoing }: Electorate,
  acknowledged: (voter: NodeId) => Index | undefined,
): Index {
  const incoming = committedBy(voters, acknowledged)
  return outgoing.length === 0 ? incoming : Math.min(incoming, committedBy(outgoing, acknowledged))
}

/** The outcome in one half. An empty half has won, by etcd's convention, so that it does not count. */
function voteResultOf(voters: readonly NodeId[], votes: Readonly<Record<NodeId, boolean>>): VoteResult {
  if (voters.length === 0) return 'won'

  let granted = 0
  let refused = 0
  for (const voter of voters) {
    const vote = votes[voter]
    if (vote === true) granted++
    else if (vote === false) refused++
  }

  const quorum = majority(voters.length)
  if (granted >= quorum) return 'won'
  return voters.length - refused < quorum ? 'lost' : 'pending'
}

/**
 * The highest index that a majority of one half has acknowledged. An empty half gives infinity, so it does not count.
 */
function committedBy(voters: readonly NodeId[], acknowledged: (voter: NodeId) => Index | undefined): Index {
  if (voters.length === 0) return Infinity

  const quorum = majority(voters.length)
  let committed = 0
  // Called at every acknowledgement, for a handful of voters: counting is cheaper than a sorted copy.
  for (const voter of voters) {
    const index = acknowledged(voter) ?? 0
    if (index > committed && countOf(voters, acknowledged, index) >= quorum) committed = index
  }
  return committed
}

/** How many voters have acknowledged `index`. */
function countOf(voters: readonly NodeId[], acknowledged: (voter: NodeId) => Index | undefined, index: Index): number {
  let count = 0
  for (const voter of voters) if ((acknowledged(voter) ?? 0) >= index) count++
  return count
}
