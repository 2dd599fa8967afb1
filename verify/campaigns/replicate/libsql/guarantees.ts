import { transitionCoverageGoals, transitionGuarantees, type TransitionCoverageGoal } from './transitions/guarantees.ts'
import { urlCoverageGoals, urlGuarantees } from './url/guarantees.ts'

/** The guarantees that a long run checks. */
export const longRunGuarantees = [
  'a transaction is applied to the state that it saw',
  'a transaction is applied at most once',
  'an acknowledged transaction is applied',
  'a rejected or rolled back transaction leaves no trace',
  'reads, rollbacks and errors come from a committed state',
  'calls see everything that was seen before',
  'a read sees the earlier writes of its client',
  'a read sees no later write of its client',
  'a read transaction sees one state',
  'the writes of a client are applied in the order of their calls',
  'a client keeps its counters, settings and temporary objects',
  'a backup restores the state that it was taken from',
  'all members keep running, with the same state',
  'every call ends after the faults',
  'a member serves calls again after the faults',
  'no member repairs anything on a healthy disk',
  'without faults, no call fails',
  'calls on the other members survive a crash',
  'no reader waits for an open transaction',
  'no writer waits for a read transaction',
  'a migration is applied once',
  'a setup writes after no write that it has not seen',
  'an interrupted setup runs again unless it has committed',
  'a setup that was refused a write does not succeed',
  'a setup that has ended writes nothing',
  'a slow migration on a healthy member finishes',
  'a restore has the state that the cluster had then',
  'retention deletes nothing that is needed',
  'the archive is one lineage, without damage',
  'the archive catches up',
  'the archive has a write within five seconds',
  'an idle cluster uploads nothing',
] as const

export type LibsqlGuarantee =
  | (typeof urlGuarantees)[number]
  | (typeof longRunGuarantees)[number]
  | (typeof transitionGuarantees)[number]

/** The guarantees that the campaign `libsql` checks. A failed run names one of them. */
export const libsqlGuarantees: readonly LibsqlGuarantee[] = [
  ...longRunGuarantees,
  ...transitionGuarantees,
  ...urlGuarantees,
]

const longRunGoals = [
  'archived objects that were deleted',
  'backups that were restored',
  'backups with the rows of a large transaction',
  'calls that were committed',
  'calls that were rejected',
  'calls with an unknown outcome',
  'calls with an unknown outcome that were applied',
  'changes to the archive that took effect late',
  'crashes of a leader that no other call noticed',
  'crashes of a lock holder that no other call noticed',
  'errors that were confirmed',
  'faults between the parts of a large transaction',
  'faults during a slow write',
  "forwarded writes that ran on the leader's thread",
  'forwarded writes that survived the leader',
  'forwarded writes that survived the lock holder',
  'forwarded writes that the leader ran',
  'forwarded writes that were taken back',
  'groups of several connections that ran locally',
  'groups of several connections that the leader ran',
  'groups of writes that shared a run',
  'large transactions that survived a fault',
  'large transactions that were committed',
  'queries on threads',
  'read transactions that could not go on to write',
  'read transactions that outlasted a write',
  'read transactions that went on to write',
  'reads',
  'reads before a write of their client',
  'reads that were local',
  'restores from an archive with a gap',
  'restores from the archive',
  'restores with the rows of a large transaction',
  'rollbacks and read-only transactions that were confirmed',
  'schema changes',
  'scripts that were interrupted after a commit',
  'scripts with two commits',
  'setups that failed after a commit',
  'setups that ignored an error',
  'setups that ran again',
  'setups that went on after their end',
  'slow queries',
  'slow writes',
  'statements of a group that shared a SQLite transaction',
  'stops by an operator, in a group',
  'stops by an operator, of a single write',
  'stops by an operator, of a transaction',
  'stops of a forwarded write on the thread of the leader',
  'stops of a running write whose caller had gone',
  'timeouts before a job had its number',
  'timeouts of a forwarded write',
  'timeouts of a job that was waiting',
  'timeouts of a read',
  'timeouts of a transaction that had results',
  'timeouts of a write that was applied',
  'timeouts with a run in doubt',
  'timeouts with an empty run in doubt',
  'transactions of the upkeep',
  'transactions that a conflict aborted',
  'transactions that a conflict clause ended',
  'transactions that awaited a read outside',
  'transactions that reached the time limit',
  'transactions that SQL began and committed',
  'transactions that SQL began, and that were rejected',
  'transactions that went on after an error',
  'writes and commits on threads',
  'writes to a temporary table',
] as const

export type LibsqlCoverageGoal =
  | (typeof longRunGoals)[number]
  | TransitionCoverageGoal
  | (typeof urlCoverageGoals)[number]

/** Situations that some runs should reach. */
export const libsqlCoverageGoals: readonly LibsqlCoverageGoal[] = [
  ...longRunGoals,
  ...transitionCoverageGoals,
  ...urlCoverageGoals,
]
