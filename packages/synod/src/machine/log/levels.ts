/**
 * The cluster level is one integer in the replicated state. It selects the formats and rules that are in force, so that
 * members of two releases apply each entry alike, and an old log replays as it did.
 *
 * @module
 */

/**
 * The rules that each level adds. A row's index is its level, and a level includes the rules of all lower ones. A
 * released row never changes. Releases before 0.2.0 are named by their commits.
 */
const levels = [
  // 0: build d088bcb2 and earlier ones.
  [],

  // 1: build 467ed4c1.
  [
    'keysAndClients', // A command may have an idempotency key, or come from `connect()`.
    'timersAndEvents', // A command may set timers and emit events.
    'errorDetails', // A rejection keeps the error's code and data.
    'largeCommands', // A command may have 19 MiB, except under PBFT.
    'iterationLimit', // A command may visit only a limited number of a collection's rows.
    'hoistedDates', // SQLite evaluates a constant date expression once for each statement.
    'allMigrations', // A migration may use the SQL that level 0 refuses.
  ],

  // 2: release 0.2.0.
  [
    'plainEncoding', // Operations and snapshots have a field for each meaning.
    'virtualRowidLimit', // A virtual table of SQLite may not have the largest 64-bit integer as a rowid.
    'comparisonOnRequest', // Members compare their states when one asks, and say how they came by theirs.
    'keptTimers', // A timer is kept if its command throws, and waits if its command is missing.
    'sharedKeyRetention', // One retention applies to all idempotency keys, including the stored ones.
    'lineages', // Effect IDs jump to an unused range after a restore.
    'runs', // The leader may run a command, and put its writes into the log.
    'signedBatches', // Under PBFT, a client may sign its commands, and have its queries ordered.
  ],
] as const

export type Rule = (typeof levels)[number][number]

/** Whether each rule is in force. */
export type Rules = Readonly<Record<Rule, boolean>>

/** The highest level that this release supports. */
export const newestLevel: number = levels.length - 1

export function rulesAt(level: number): Rules {
  const entries = levels.flatMap((added, addedAt) => added.map((rule) => [rule, addedAt <= level]))
  return Object.fromEntries(entries) as Rules
}

/** The rules of one command, which its proposer has chosen and the log records. */
export interface CommandRules {
  /**
   * A strict command may contain values beyond JSON, and so may its result and effects. It is also rejected for
   * mistakes in `apply` that the earliest builds let pass. Only a machine without a version has commands that are not
   * strict.
   */
  readonly isStrict: boolean
  /**
   * Whether the members' libraries were known to behave differently when it was proposed. The storage then rejects the
   * command if its result would differ.
   */
  readonly isAmongDialects: boolean
}

export const usualCommandRules: CommandRules = { isStrict: true, isAmongDialects: false }

/** What a storage needs to know of the rules. Both fields are the same on all members while a command runs. */
export interface RulesInForce {
  readonly cluster: Rules
  readonly command: CommandRules
}

/** For a storage that is opened without a cluster. */
export const standaloneRules: RulesInForce = { cluster: rulesAt(0), command: usualCommandRules }

/** Explains why this release must stop at a log entry or a snapshot. */
export function unknownLevelMessage(level: number): string {
  return (
    `the cluster has level ${level}, but this release of Synod supports only levels up to ${newestLevel}. A finalized ` +
    'upgrade cannot be undone: start this member with the newer release'
  )
}
