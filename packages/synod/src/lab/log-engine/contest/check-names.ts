/** The checks that only contests have. */
export const contestChecks = {
  decisions: 'members decide the same log',
  allowed: 'a member says only what its state allows',
  durable: 'a message promises only what is on disk',
  restart: 'a restart recovers what was durable',
  challenge: 'a member responds correctly to any message',
  isolation: 'a member that is cut off stays quiet',
  calm: 'a healthy cluster is not disturbed or delayed',
} as const

/** The coverage goals of the contests, which show how deep their histories are. */
export const contestGoals = {
  threeValues: 'three values compete for one index',
  longSuffix: 'five undecided entries are replaced',
  snapshotOverChange: 'a snapshot replaces an undecided membership change',
  loneVoter: 'the voters shrink to one, and grow again',
} as const
