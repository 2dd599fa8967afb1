/**
 * The guarantees that the campaign `server` checks. A check uses these names in two ways:
 *
 * - It throws `violation(name, details)` if the guarantee is broken.
 * - It calls `trial.markInForce(name)` when the run reaches a situation in which a bug would break the guarantee. This
 *   shows afterwards which guarantees the seeds have really tested.
 */
export const guarantees = [
  'a call ends within its timeout',
  'a call succeeds while a healthy majority is reachable',
  'reads and writes are linearizable',
  'a rejected write is never applied',
  'an acknowledged write is never lost',
  "a client's watch makes progress",
  'a watch delivers each change once, in order',
  'a watch fails as Compacted only if its changes are gone',
  'a watch that requires a leader makes progress or ends',
  'a lease does not expire before its holder is told',
  'a lease that is renewed at a healthy majority does not expire',
  'a holder whose renewals reach a live leader keeps its lease',
  'a new leader honors an acknowledged renewal',
  'each holder of a lock has its own token',
  'a lock has one holder at a time',
  'a revoked permission gives no further access',
  'no call is served under permissions older than an acknowledged change',
  'a member that restarts alone serves serializable reads',
  'a cluster continues from restored volumes',
  'clients notice that volumes were restored',
  'a link without faults carries a value once',
  'an overloaded cluster spends its capacity on writes that succeed',
  'a patient client is not refused because of impatient ones',
  'every member catches up and serves reads',
  'nothing is left open after close',
  'a member stops within its grace period',
] as const

export type Guarantee = (typeof guarantees)[number]
