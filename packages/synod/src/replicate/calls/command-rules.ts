import { Rejected, type Membership } from '../../core/index.ts'
import { isRichText, usualCommandRules, type CommandRules } from '../../machine/index.ts'
import { nameIn } from '../names.ts'
import { membersWithout } from '../upgrade/features.ts'
import { hasDialects } from '../upgrade/libraries.ts'
import { perMembership } from '../upgrade/per-membership.ts'

/** For a cluster whose members run different versions of SQLite. */
const amongDialects: CommandRules = { isStrict: true, isAmongDialects: true }
/** For a cluster with a member that does not know strict commands. */
const lenient: CommandRules = { isStrict: false, isAmongDialects: false }

/** `outdated` is a member whose build does not know strict commands, if there is one. */
const peersOf = perMembership((membership) => ({
  isAmongDialects: hasDialects(membership),
  outdated: membersWithout('strict', membership).at(0),
}))

/**
 * Chooses the rules that the `Proposer` sends along with an encoded command, so that all members apply it alike. The
 * command is _strict_ (see `CommandRules`), unless a member is outdated: its build does not know strict commands.
 * Throws `Rejected` if that member could not read the command, because it has more than JSON values.
 */
export function commandRulesFor(text: string, membership: Membership, version: number): CommandRules {
  const { isAmongDialects, outdated } = peersOf(membership)
  if (isAmongDialects) return amongDialects

  // An outdated build supports only version 0 of a machine. At any later version, a member that claims to be outdated
  // has halted or is Byzantine, and is ignored.
  if (outdated === undefined || version > 0) return usualCommandRules
  if (!isRichText(text)) return lenient

  throw new Rejected(
    `the command contains a Map, Set, Date, BigInt or Uint8Array, which member ${nameIn(outdated)} cannot ` +
      'read: upgrade Synod on that member first',
    { code: 'malformed' },
  )
}
