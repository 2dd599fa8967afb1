import type { Membership } from '../../../core/index.ts'

/**
 * Every member of a simulated cluster makes the same membership change sooner or later. This class is told of each
 * member's changes, and picks out those that are new to the cluster as a whole.
 *
 * Normally only the first member to make a change counts. But an earlier membership can return, as when a voter is
 * demoted and promoted again. So a change at the leader always counts.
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

/** Describes who has which role. Memberships that differ only in the members' metadata get the same text. */
function rolesText({ voters, outgoing, learners }: Membership): string {
  return [voters, outgoing, learners].join(' / ')
}
