import type { Membership } from '../../core/index.ts'

/**
 * Wraps `compute` so that it runs once for each membership object. Use it for results that every command or read needs.
 */
export function perMembership<Result>(compute: (membership: Membership) => Result): (membership: Membership) => Result {
  // Each result is wrapped in an object, because it may itself be undefined.
  const results = new WeakMap<Membership, { readonly result: Result }>()

  return (membership) => {
    const known = results.get(membership)
    if (known !== undefined) return known.result

    const result = compute(membership)
    results.set(membership, { result })
    return result
  }
}
