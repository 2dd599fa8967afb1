/**
 * A rejected command's error is replicated state: sessions keep it, snapshots store it, and PBFT members must write
 * identical snapshots. So no released error that can become an outcome may be reworded. These texts have no other use,
 * and stored-outcomes.test.ts pins them and those of the checks on states and values.
 *
 * A new outcome stores a short code instead, and gets its text where the caller's error is created.
 */
export const storedOutcomes: Readonly<Record<'noEffects' | 'rejectedByMajority', string>> = {
  noEffects:
    'with pbft there are no effects, since the member that performs them may lie: let each member act on `changes()`, and ' +
    'the receiver wait until more of them ask than may lie',
  rejectedByMajority: '`apply` threw an error on a majority of the members',
}
