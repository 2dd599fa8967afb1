import { Rejected, type Membership } from '../../core/index.ts'
import { isRichText, usualCommandRules, type CommandRules } from '../../machine/index.ts'
import { nameIn } from '../base/names.ts'
import { membersWithout } from '../base/release-features.ts'
import { hasDialects } from '../upgrade/libraries.ts'
import { perMembership } from '../base/per-membership.ts'

/**
 * For a cluster whose members run versions of SQLite that behave differently, which are called dialects. Under these
 * rules, a command is rejected if its result would depend on the dialect.
 */
const amongDialects: CommandRules = { isStrict: true, isAmongDialects: true }
/** For a cluster with an outdated member, as `commandRulesFor` explains. */
const lenient: CommandRules = { isStrict: false, isAmongDialects: false }

/** The result is cached for each membership, because it is needed for every command. */
const describeMembers = perMembership((membership) => ({
  isAmongDialects: hasDialects(membership),
  outdatedMember: membersWithout('strict', membership).at(0),
}))

/**
 * Chooses the rules by which an encoded command (`text`) is applied. They travel with the command in the log, so that
 * all members treat it alike, whichever release they run.
 *
 * Normally a command is _strict_: it is checked for common mistakes, such as modifying the state. A member is
 * _outdated_ if its Synod release does not know those checks. While there is one, commands skip the checks, and may
 * contain only JSON values. Throws `Rejected` for a command that the outdated member could not read.
 */
export function commandRulesFor(text: string, membership: Membership, machineVersion: number): CommandRules {
  const { isAmongDialects, outdatedMember } = describeMembers(membership)
  // Dialects are reported only if all members that have started run a release that knows about them.
  if (isAmongDialects) return amongDialects

  // After version 0 of the machine, outdated members are ignored, because their release cannot run a later version.
  // Such a member has halted. If it still runs, it is Byzantine, and only pretends to be outdated.
  if (outdatedMember === undefined || machineVersion > 0) return usualCommandRules

  const hasOnlyJsonValues = !isRichText(text)
  if (hasOnlyJsonValues) return lenient

  throw new Rejected(
    `the command contains a Map, Set, Date, BigInt or Uint8Array, which member ${nameIn(outdatedMember)} cannot ` +
      'read: upgrade Synod on that member first',
    { code: 'malformed' },
  )
}
