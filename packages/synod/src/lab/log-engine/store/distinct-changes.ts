import type { Membership } from '../../../core/index.ts'

/**
 * The simulator can inject a fault right after a membership change. But every member makes the same change sooner or
 * later, so this class picks out the occasions that count:
 *
 * - A member is the first in the cluster to have a membership.
 * - The leader's membership changes. This also catches an earlier membership that returns, as when a voter is demoted
 *   and promoted again.
 */
export class DistinctChanges {
  /** Every membership that any member has had, as `rolesText` describes it. */
  private readonly seen = new Set<string>()

  /** Records that a member's membership has gone from `before` to `after`. Returns whether that change counts. */
  record(before: Membership | undefined, after: Membership, { isLeader }: { readonly isLeader: boolean }): boolean {
    const text = rolesText(after)
    // A node that is added later begins with an empty membership, which is not a change.
    const isFirst = !this.seen.has(text) && after.voters.length > 0
    this.seen.add(text)

    const isChangeAtLeader = isLeader && before !== undefined && rolesText(before) !== text
    return isFirst || isChangeAtLeader
  }
}

/**
 * Describes who has which role. `outgoing` lists the old voters while a change is in progress. Memberships that differ
 * only in the members' metadata get the same text.
 */
function rolesText({ voters, outgoing, learners }: Membership): string {
  return [voters, outgoing, learners].join(' / ')
}
