/** The branch data that the fork choice rule uses. */
export interface Branch {
  /** The cumulative work: the expected number of hashes for all its blocks. It can exceed a safe integer. */
  readonly work: bigint
}

/**
 * The fork choice rule ("Bitcoin", §5, §11): the branch with the most work wins, not the longest. The first one
 * received wins a tie, so a node switches only for strictly more work.
 */
export function mostWork<B extends Branch & { readonly arrival: number }>(first: B, ...others: readonly B[]): B {
  return others.reduce((best, one) => (isBetter(one, best) ? one : best), first)
}

function isBetter(one: Branch & { readonly arrival: number }, other: Branch & { readonly arrival: number }): boolean {
  return one.work === other.work ? one.arrival < other.arrival : one.work > other.work
}
