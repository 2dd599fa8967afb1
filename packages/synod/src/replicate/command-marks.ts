import { membersOf, Rejected, type Membership, type NodeId } from '../core/index.ts'
import { asStrict, isRichText, strictFeature, withDialectsMark } from '../machine/index.ts'
import { readContact } from '../member/index.ts'
import { nameIn } from './names.ts'
import { hasDialects } from './version-support.ts'

/** Returns a member that is known to run a release without strict commands. Under PBFT this rule must never change. */
export function outdatedMemberOf(membership: Membership): NodeId | undefined {
  return membersOf(membership).find((member) => {
    const { disk, features } = readContact(membership.contacts[member])
    return disk !== undefined && !features.includes(strictFeature)
  })
}

/** Marks this member's commands as strict, unless a member is known to run a release without strict commands. */
export class CommandMarks {
  private readonly membership: () => Membership
  private readonly version: () => number
  private known: Membership | undefined
  private outdated: string | undefined
  private hasDialects = false

  constructor(membership: () => Membership, version: () => number) {
    this.version = version
    this.membership = membership
  }

  /** Returns the text to propose for a result of `encodeValue`. Throws `Rejected` if a member could not read it. */
  mark(text: string): string {
    const membership = this.membership()
    if (membership !== this.known) {
      this.known = membership
      this.outdated = outdatedMemberOf(membership)
      this.hasDialects = hasDialects(membership)
    }
    if (this.hasDialects) return withDialectsMark(asStrict(text))
    // No earlier release can run a version, so a member that claims to be one has halted or is Byzantine.
    if (this.outdated === undefined || this.version() > 0) return asStrict(text)
    if (!isRichText(text)) return text
    throw new Rejected(
      `the command contains a Map, Set, Date, BigInt or Uint8Array, which member ${nameIn(this.outdated)} cannot ` +
        'read: upgrade Synod on that member first',
      { code: 'malformed' },
    )
  }
}
