/**
 * The _cluster level_ lets members of two Synod releases run side by side. It is one integer in the replicated state,
 * which is raised once all members support a higher one. Each change in format or behavior is a named _rule_ that some
 * level turns on. Code checks the rule, so all members apply an entry alike, and an old log replays as it first did.
 *
 * @module
 */

/**
 * The rules that each level adds to those of the lower levels. The index in this array is the level. A level never
 * changes once it is released. Releases before 0.2.0 are named by their commits.
 */
const levels = [
  // 0: build d088bcb2 and earlier ones.
  [],

  // 1: build 467ed4c1.
  [
    'keysAndClients', // A command may have an idempotency key, or come from `connect()`.
    'timersAndEvents', // A command may set timers and emit events.
    'errorDetails', // A rejection keeps the error's code and data.
    'iterationLimit', // A command may visit only a limited number of a collection's rows.
    'hoistedDates', // SQLite evaluates a constant date expression once for each statement.
  ],

  // 2: release 0.2.0.
  [
    'plainEncoding', // Operations and snapshots use a simpler format, which earlier builds cannot read.
    'virtualRowidLimit', // A virtual table of SQLite may not have the largest 64-bit integer as a rowid.
    'comparisonOnRequest', // Members compare their states when one asks, and report whether theirs is a peer's copy.
    'keptTimers', // A timer is kept if its command throws, and waits if the code lacks its command.
    'sharedKeyRetention', // All idempotency keys, including the stored ones, are kept for the same time.
    'lineages', // After a restore, the IDs of effects jump to an unused range.
    'runs', // The leader alone may run a command, and put the command's writes into the log.
    'signedBatches', // Under PBFT, a client may sign its commands, and have its queries run through the log.
  ],

  // 3: release 0.3.0.
  [
    'loggedExecution', // The log says where commands run. While that is the leader, no member runs one from the log.
    'ormChecks', // A command fails if it drops an ORM's write, or if a Kysely plugin would change its rows.
    'reverseAsText', // A command's `range` reads text such as 'false' in `reverse` as what it says.
    'emptyBlobs', // A command binds every empty array as an empty blob, also on a Node.js that binds some as NULL.
    'foundings', // A new cluster gets a random lineage, and the IDs of its effects begin at the time.
    'transactions', // Any member may make the run of an interactive transaction, and a write lock orders the members.
    'archiveLineages', // The log may name the folder in which the cluster's history is archived.
    'agreedTime', // Under PBFT, a command's time comes from the clocks of f + 1 voters, and not from its proposer.
  ],

  // 4: the release after 0.5.0.
  [
    'leaderByDefault', // Without the option `execution`, commands run on the leader wherever they can.
    'secretRandom', // The random numbers of a context and of SQL are hashes of a seed from the log.
    'requiredSigner', // Under PBFT, an unsigned command is rejected if it reads `context.signer`.
  ],
] as const

export type Rule = (typeof levels)[number][number]

/** Whether each rule is in force. */
export type Rules = Readonly<Record<Rule, boolean>>

/** The highest level that this release supports. */
export const newestLevel: number = levels.length - 1

/**
 * No member serves below this level, which is the highest of release 0.5.0. A cluster is raised to it first. The rules
 * up to here therefore matter only to a member that replays an old log, or waits for that raise.
 */
export const servingLevel = 3

export function rulesAt(level: number): Rules {
  const entries = levels.flatMap((added, addedAt) => added.map((rule) => [rule, addedAt <= level]))
  return Object.fromEntries(entries) as Rules
}

/** The rules of one command, which its proposer has chosen and the log records. */
export interface CommandRules {
  /**
   * A strict command, its result and its effects may contain values beyond JSON, such as a `Map`. It is also rejected
   * if `apply` makes a mistake that the earliest builds let pass. All commands of a machine with a version are strict.
   */
  readonly isStrict: boolean
  /**
   * Members have different _dialects_ if their libraries, such as SQLite, behave differently. This is true if that was
   * known when the command was proposed. The storage then rejects the command if its result depends on the dialect.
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
