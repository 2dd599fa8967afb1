/** The guarantees that `synod simulate libsql` checks. A failed run names one of them. */
export const libsqlGuarantees = [
  'a transaction is applied to the state that it saw',
  'a transaction is applied at most once',
  'an acknowledged transaction is applied',
  'a rejected or rolled back transaction leaves no trace',
  'reads, rollbacks and errors come from a committed state',
  'calls see everything that was seen before',
  'a read sees the earlier writes of its client',
  'a backup restores the state that it was taken from',
  'all members keep running, with the same state',
  'every call ends after the faults',
  'without faults, no call fails',
  'calls on the other members survive a crash',
  'no reader waits for an open transaction',
  'a migration is applied once',
  'a setup writes after no write that it has not seen',
  'an interrupted setup runs again unless it has committed',
  'a slow migration on a healthy member finishes',
  'a restore has the state that the cluster had then',
  'retention deletes nothing that is needed',
  'the archive is one lineage, without damage',
  'the archive catches up',
  'the archive has a write within five seconds',
  'an idle cluster uploads nothing',
] as const

export type LibsqlGuarantee = (typeof libsqlGuarantees)[number]

/** Situations that some runs should reach. */
export const libsqlCoverageGoals = [
  'archived objects that were deleted',
  'backups that were restored',
  'calls that were committed',
  'calls that were rejected',
  'calls with an unknown outcome',
  'calls with an unknown outcome that were applied',
  'changes to the archive that took effect late',
  'crashes of a leader that no other call noticed',
  'crashes of a lock holder that no other call noticed',
  'errors that were confirmed',
  'reads',
  'reads that were local',
  'restores from an archive with a gap',
  'restores from the archive',
  'rollbacks and read-only transactions that were confirmed',
  'schema changes',
  'setups that failed after a commit',
  'setups that ran again',
  'transactions that a conflict aborted',
  'transactions that reached the time limit',
] as const

export type LibsqlCoverageGoal = (typeof libsqlCoverageGoals)[number]
