import type { Index, Membership, NodeId } from './contract.ts'

/** Returns the smallest number that is more than half of `members`. */
export function majority(members: number): number {
  return Math.floor(members / 2) + 1
}

export type VoteResult = 'won' | 'lost' | 'pending'

/**
 * The members whose votes count. Normally these are just `voters`, and `outgoing` is empty.
 *
 * While the voters are changing, the electorate has two _groups_: the new `voters`, and the old ones in `outgoing`.
 * Every decision then needs a majority of each group (joint consensus, §4.3 of Ongaro's dissertation).
 */
export type Electorate = Pick<Membership, 'voters' | 'outgoing'>

/**
 * The outcome of an election. `votes` says for each voter that has responded whether it granted its vote. The election
 * is won once it is won in both groups, and lost as soon as it is lost in either.
 */
export function voteResult({ voters, outgoing }: Electorate, votes: Readonly<Record<NodeId, boolean>>): VoteResult {
  const amongNew = voteResultInGroup(voters, votes)
  const amongOld = voteResultInGroup(outgoing, votes)
  if (amongNew === 'lost' || amongOld === 'lost') return 'lost'
  return amongNew === 'won' && amongOld === 'won' ? 'won' : 'pending'
}

/**
 * The highest index that a majority of each group has acknowledged. `acknowledged` returns the last index that a voter
 * has acknowledged, or undefined if there is none.
 */
export function committedIndex(
  { voters, outgoing }: Electorate,
  acknowledged: (voter: NodeId) => Index | undefined,
): Index {
  const amongNew = committedInGroup(voters, acknowledged)
  return outgoing.length === 0 ? amongNew : Math.min(amongNew, committedInGroup(outgoing, acknowledged))
}

/** The outcome in one group. As in etcd, an empty group counts as won, so that the other group decides alone. */
function voteResultInGroup(voters: readonly NodeId[], votes: Readonly<Record<NodeId, boolean>>): VoteResult {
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
 * The highest index that a majority of one group has acknowledged. An empty group gives infinity, so that the other
 * group decides alone.
 */
function committedInGroup(voters: readonly NodeId[], acknowledged: (voter: NodeId) => Index | undefined): Index {
  if (voters.length === 0) return Infinity

  const quorum = majority(voters.length)
  let committed = 0
  // Try each voter's index. This runs at every acknowledgement, and with a handful of voters it is cheaper than
  // sorting.
  for (const voter of voters) {
    const index = acknowledged(voter) ?? 0
    if (index > committed && countAcknowledgements(voters, acknowledged, index) >= quorum) committed = index
  }
  return committed
}

/** How many voters have acknowledged `index` or a later one. */
function countAcknowledgements(
  voters: readonly NodeId[],
  acknowledged: (voter: NodeId) => Index | undefined,
  index: Index,
): number {
  let count = 0
  for (const voter of voters) if ((acknowledged(voter) ?? 0) >= index) count++
  return count
}
