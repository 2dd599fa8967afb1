import { present, type NodeId } from '../../../core/index.ts'
import type { View } from '../../../protocols/pbft/index.ts'
import type { Sequence } from '../../../protocols/pbft/messages.ts'

/** The number of faulty replicas that a cluster of this size tolerates. */
export function faultsAmong(voters: number): number {
  return Math.floor((voters - 1) / 3)
}

/** One set of voters, as a contest's checks see it. It does its own arithmetic, so that it can judge the engine's. */
export class Configuration {
  /** Sorted by name. */
  readonly voters: readonly NodeId[]
  /** The checkpoint after which these voters take over. */
  readonly since: Sequence
  /** The checkpoint at which these voters hand over, once that is agreed. */
  until: Sequence = Infinity
  readonly faults: number
  /** The smallest size at which any two sets share more replicas than may be faulty. */
  readonly quorum: number

  constructor(voters: readonly NodeId[], since: Sequence) {
    this.voters = voters.toSorted()
    this.since = since
    this.faults = faultsAmong(voters.length)
    this.quorum = Math.floor((voters.length + this.faults) / 2) + 1
  }

  primaryOf(view: View): NodeId {
    return present(this.voters[view % this.voters.length], 'every view has a primary')
  }

  /** The number of voters for which the condition holds. */
  count(condition: (id: NodeId) => boolean): number {
    return this.voters.filter(condition).length
  }
}
