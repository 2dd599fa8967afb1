/** The branch data that the fork choice rule uses. */
export interface Branch {
  /** The cumulative work: the expected number of hashes for all its blocks. It can exceed a safe integer. */
  readonly work: bigint
}

/**
 * The fork choice rule ("Bitcoin", §5, §11): the branch with the most work wins, not the longest. The first one
 * received, which has the lower `arrival`, wins a tie. So a node switches only for strictly more work.
 */
export function mostWork<B extends Branch & { readonly arrival: number }>(first: B, ...others: readonly B[]): B {
  return others.reduce((best, branch) => (isBetter(branch, best) ? branch : best), first)
}

function isBetter(
  branch: Branch & { readonly arrival: number },
  other: Branch & { readonly arrival: number },
): boolean {
  return branch.work === other.work ? branch.arrival < other.arrival : branch.work > other.work
}
