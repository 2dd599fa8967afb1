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

const peersOf = perMembership((membership) => ({
  isAmongDialects: hasDialects(membership),
  outdated: membersWithout('strict', membership).at(0),
}))

/**
 * Chooses the rules of a command, given as a result of `encodeValue`. It is strict, unless a member runs a build without
 * strict commands. Throws `Rejected` if a member could not read it.
 */
export function commandRulesFor(text: string, membership: Membership, version: number): CommandRules {
  const { isAmongDialects, outdated } = peersOf(membership)
  if (isAmongDialects) return amongDialects

  // No such build can run a version, so a member that claims to be one has halted or is Byzantine.
  if (outdated === undefined || version > 0) return usualCommandRules
  if (!isRichText(text)) return lenient

  throw new Rejected(
    `the command contains a Map, Set, Date, BigInt or Uint8Array, which member ${nameIn(outdated)} cannot ` +
      'read: upgrade Synod on that member first',
    { code: 'malformed' },
  )
}
