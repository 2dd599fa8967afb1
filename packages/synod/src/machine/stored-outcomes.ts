/**
 * The messages of two errors with which Synod itself rejects a command.
 *
 * A rejected command's error is replicated state: sessions keep it, snapshots store it, and PBFT members must write
 * identical snapshots. So no released error that can become an outcome may be reworded. stored-outcomes.test.ts fails
 * if one of these changes, or one of the errors about invalid states and values.
 *
 * A new outcome stores a short code instead, and gets its text where the caller's error is created.
 */
export const storedOutcomes: Readonly<Record<'noEffects' | 'rejectedByMajority', string>> = {
  noEffects:
    'with pbft there are no effects, since the member that performs them may lie: let each member act on `changes()`, and ' +
    'the receiver wait until more of them ask than may lie',
  rejectedByMajority: '`apply` threw an error on a majority of the members',
}
