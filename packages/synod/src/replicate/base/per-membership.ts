import type { Membership } from '../../core/index.ts'

/**
 * Returns a version of `compute` that caches its result for each membership.
 *
 * Some facts about the cluster's members are needed for every command or read, but change only with the membership. A
 * `Membership` object is never modified, only replaced, so the object itself can serve as the cache key.
 */
export function perMembership<Result>(compute: (membership: Membership) => Result): (membership: Membership) => Result {
  // The wrapper object distinguishes a cached result of undefined from a missing entry.
  const cache = new WeakMap<Membership, { readonly result: Result }>()

  return (membership) => {
    const cached = cache.get(membership)
    if (cached !== undefined) return cached.result

    const result = compute(membership)
    cache.set(membership, { result })
    return result
  }
}
