import { Rejected, type Membership } from '../../core/index.ts'
import { isRichText, usualCommandRules, type CommandRules } from '../../machine/index.ts'
import { nameIn } from '../names.ts'
import { membersWithout } from '../upgrade/features.ts'
import { hasDialects } from '../upgrade/libraries.ts'
import { perMembership } from '../upgrade/per-membership.ts'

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
 * Normally a command is _strict_: it is applied with the checks of the current release. A member is _outdated_ if its
 * release does not know those checks. While there is one, commands are lenient, and may contain only JSON values.
 * Throws `Rejected` for a command that the outdated member could not read.
 */
export function commandRulesFor(text: string, membership: Membership, machineVersion: number): CommandRules {
  const { isAmongDialects, outdatedMember } = describeMembers(membership)
  if (isAmongDialects) return amongDialects

  // An outdated release can run only version 0 of the user's machine. Once the machine has a later version, a member
  // that really is outdated has halted, and a running one that claims to be is Byzantine. Neither needs lenient rules.
  if (outdatedMember === undefined || machineVersion > 0) return usualCommandRules

  const hasOnlyJsonValues = !isRichText(text)
  if (hasOnlyJsonValues) return lenient

  throw new Rejected(
    `the command contains a Map, Set, Date, BigInt or Uint8Array, which member ${nameIn(outdatedMember)} cannot ` +
      'read: upgrade Synod on that member first',
    { code: 'malformed' },
  )
}
