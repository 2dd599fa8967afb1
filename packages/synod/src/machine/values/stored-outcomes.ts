/**
 * The messages of two errors with which Synod itself rejects a command. Do not reword them.
 *
 * The error of a rejected command is its "outcome", which is part of the replicated state and is stored in snapshots.
 * If two releases of Synod had different messages, their members would have different states. That matters most with
 * the PBFT engine, whose members must write identical snapshots. A test fails if one of these messages changes.
 *
 * Do not add messages here either. For a new error, store a short code, and turn it into text only for the caller.
 */
export const storedOutcomes: Readonly<Record<'noEffects' | 'rejectedByMajority', string>> = {
  /** A command has requested an effect under the PBFT engine. */
  noEffects:
    'with pbft there are no effects, since the member that performs them may lie: let each member act on `changes()`, and ' +
    'the receiver wait until more of them ask than may lie',
  /** The members have voted on a command's outcome, and most of them had rejected it. */
  rejectedByMajority: '`apply` threw an error on a majority of the members',
}
