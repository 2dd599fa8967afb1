import type { SharedRules, Wait } from '../core/index.ts'

/** The optional properties by which a protocol lets nodes join that are not among its founding members. */
export interface OpenProtocol {
  /**
   * Whether nodes may join. A protocol receives the array `nodes` when it is created, and each joiner is added to that
   * array while it is connected. So set this only if the protocol reads the array anew for each broadcast, and never
   * uses its length, for example to compute a quorum.
   */
  readonly admitsJoiners?: boolean
  /**
   * Makes the node follow the others without signing blocks or votes. It is called before `start` on a joiner whose
   * disk the members do not keep track of. Such a node could lose its disk unnoticed, and then contradict what it has
   * signed.
   */
  abstain?(): void
}

/** The optional methods by which a blockchain describes its rules and its waits. */
export interface ChainProtocol<Durable> {
  sharedRules?(): SharedRules<Durable>
  currentWaits?(): readonly Wait[]
}
