import type { NodeId } from 'synod/internal/core'
import type { StateHash } from 'synod/internal/store'

/** What a member found in a corruption check. */
export interface HashResult {
  readonly revision: number
  readonly hash: number
}

/** The bytes to hash per tick. Steps are short, because each delays requests, and all members hash at the same time. */
const stepBytes = 128 * 1024

/**
 * The results of one corruption check, in which all members hash their stores at the same revision. This class computes
 * this member's hash in steps, and collects the hashes that the other members report.
 */
export class HashComparison {
  /** The ID of the check. */
  readonly id: bigint
  readonly beganAt: number = Date.now()
  /** This member's result. Undefined until it has finished hashing. */
  own: HashResult | undefined
  private readonly self: NodeId
  private readonly results = new Map<NodeId, HashResult>()
  private readonly hasher: StateHash
  private nextStep: NodeJS.Immediate

  /** Starts hashing. Calls `onHashed` in a later tick, unless the comparison is closed before. */
  constructor(id: bigint, self: NodeId, hasher: StateHash, onHashed: (own: HashResult) => void) {
    this.id = id
    this.self = self
    this.hasher = hasher

    const step = (): void => {
      // Only the last step returns the hash.
      const hash = hasher.step(stepBytes)
      if (hash === undefined) {
        this.nextStep = setImmediate(step)
        return
      }

      this.own = { revision: hasher.revision, hash }
      this.results.set(self, this.own)
      onHashed(this.own)
    }

    this.nextStep = setImmediate(step)
  }

  close(): void {
    clearImmediate(this.nextStep)
    this.hasher.close()
  }

  /**
   * Records a hash that a member has reported through the log. This member's own report is ignored, in favor of the
   * hash computed above. If the log is being replayed after a restart, that report describes the data before the
   * restart, and would hide any damage in the data that was loaded from disk since.
   */
  add(member: NodeId, result: HashResult): void {
    if (member !== this.self) this.results.set(member, result)
  }

  /** The result that more than half of the voters have, if there is one yet. */
  majorityOf(voters: readonly NodeId[]): HashResult | undefined {
    const votes = voters.flatMap((voter) => this.results.get(voter) ?? [])
    const countOf = (result: HashResult): number => votes.filter((vote) => isSame(result, vote)).length
    return votes.find((vote) => 2 * countOf(vote) > voters.length)
  }

  /** The members that have reported another result. */
  differingFrom(result: HashResult): [NodeId, HashResult][] {
    return [...this.results].filter(([, other]) => !isSame(result, other))
  }
}

export function isSame(a: HashResult, b: HashResult): boolean {
  return a.revision === b.revision && a.hash === b.hash
}
