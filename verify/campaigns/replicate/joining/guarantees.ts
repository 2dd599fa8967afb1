import type { Checks } from '../checks.ts'
import type { CoverageGoal, Guarantee } from '../guarantees.ts'

/** The guarantees that the campaign `joining` checks. Its callers also make the checks of the campaign `replicate`. */
export const joiningGuarantees = [
  'no acknowledged command is lost',
  'no cluster forms beside one that a listed member holds',
  'no cluster forms while old peers dial its founder',
  'no empty cluster hides acknowledged commands without consent',
  'empty members agree on a cluster',
  'each founding has its own cluster ID',
  'no member receives messages from another cluster',
  'no member accepts a copy at another address',
  'only a copy is refused for its address',
  'no ID votes with two disks',
  'a member is replaced only after a quorum has missed it',
  'a removed name stays out',
  'a member is ready only as a voter, unless it was added as a non-voter',
  'names are unique',
  'a cluster with a quorum heals to all listed names',
] as const

export type JoiningGuarantee = (typeof joiningGuarantees)[number]

/** Situations that some runs should reach. */
export const joiningCoverageGoals = [
  'calls with an outcome',
  'clusters that formed after all listed members had lost their data',
  'dials of old peers that reached an empty member',
  'directories that were resumed',
  'disks lost as a learner',
  'disks lost as the leader',
  'disks lost between the admission and the format',
  'disks lost during joint consensus',
  'disks lost during the first start',
  'duplicates that took over the address',
  'duplicates without the address',
  'empty starts with a list that is out of date',
  'empty starts with a removed name',
  'empty starts of all members without consent',
  'IDs that two directories took',
  'initial members that were stranded',
  'members that a longer list added',
  'members that were replaced',
  'members that were replaced while their process ran',
  'members that met a later founding',
  'names that an operator added again',
  'non-voters that were replaced',
  'old directories that returned after their replacement',
  'refusals of a copy',
  'restarts during a founding',
  'runs that ended with several clusters',
  'runs that ended without a quorum',
  'runs that healed',
  'timeouts that rejected a call',
  'timeouts with a command in doubt',
] as const

export type JoiningCoverageGoal = (typeof joiningCoverageGoals)[number]

export type JoiningChecks = Checks<JoiningGuarantee | Guarantee, JoiningCoverageGoal | CoverageGoal>
