/** The guarantees that `synod simulate pages` checks. A failed run names one of them. */
export const pagesGuarantees = [
  'a transaction has the results of plain SQLite',
  'a query sees the applied state',
  'a view keeps its state',
  'a session keeps its settings and counters',
  'a read-only session writes nothing',
  'a member regains its locks',
  'a restart finds all that was synced',
  'only a damaged member stops or needs a repair',
  'a complete snapshot is accepted',
  'all work ends after the faults',
  'all members end with identical, intact files',
] as const

export type PagesGuarantee = (typeof pagesGuarantees)[number]

/** Situations that some runs should reach. */
export const pagesCoverageGoals = [
  'bytes that changed in a commit before it was proposed',
  'bytes that changed in a file',
  'checkpoints',
  'checkpoints of another program that copied frames',
  'copies that left a statement behind',
  'crashes within a start, a stop, a switch or an installation',
  'damaged members that stopped',
  'damaged members that were repaired',
  'database files that were replaced',
  'databases that another program opened after a crash',
  'entries that waited for a statement on a thread',
  'episodes',
  'large transactions that were committed',
  'lost locks',
  'lost WALs',
  'power failures',
  'power failures during a checkpoint',
  'power failures during a write on a thread',
  'power failures during the switch to pages',
  'power failures with an open view',
  'power failures with staged parts',
  'programs that stayed connected to an old WAL',
  "queries beside their client's transaction",
  'queries on a view of an earlier state',
  'queries on threads',
  'queries that moved from a trial to a thread',
  'queries that succeeded in a trial',
  'results that were too large',
  'snapshots that were installed',
  'statements that needed a lost temporary object',
  'switches to pages',
  'transactions of a damaged member that were committed',
  'transactions on a thread',
  'transactions that were committed',
  'transactions that were undone',
  'views of a client that writes',
  'views that the member ended',
] as const

export type PagesCoverageGoal = (typeof pagesCoverageGoals)[number]
