import type { NodeId } from 'synod/internal/core'
import type { StateHash } from 'synod/internal/store'

/** What a member found in a corruption check. */
export interface HashResult {
  readonly revision: number
  readonly hash: number
}

/** The bytes to hash per tick. All members hash at the same time and each step delays requests, so steps are short. */
const stepBytes = 128 * 1024

/** One corruption check: this member's hash, which it computes in steps, and those that the others have reported. */
export class HashComparison {
  readonly id: bigint
  readonly beganAt: number = Date.now()
  /** Undefined until this member has finished hashing. */
  own: HashResult | undefined
  private readonly self: NodeId
  private readonly results = new Map<NodeId, HashResult>()
  private readonly hash: StateHash
  private nextStep: NodeJS.Immediate

  /** Calls `hashed` in a later tick, unless the comparison is closed before. */
  constructor(id: bigint, self: NodeId, hash: StateHash, hashed: (own: HashResult) => void) {
    this.id = id
    this.self = self
    this.hash = hash

    const step = (): void => {
      // The sum is undefined until the last step.
      const sum = hash.step(stepBytes)
      if (sum === undefined) {
        this.nextStep = setImmediate(step)
        return
      }

      this.own = { revision: hash.revision, hash: sum }
      this.results.set(self, this.own)
      hashed(this.own)
    }

    this.nextStep = setImmediate(step)
  }

  close(): void {
    clearImmediate(this.nextStep)
    this.hash.close()
  }

  /**
   * Records a member's report. This member's own is ignored: it may be replayed from before a restart, and so describe
   * data that has been loaded again since.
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
