// The deprecated exports of `synod/member`. An earlier release exported each of these names, which has since been
// renamed or made internal. Removing a name would break the programs that import it, so the entry point (../member.ts)
// re-exports this file.
//
// Each deprecation comment names the replacement, if any. It stands inside the braces, to apply only to this import
// path, and not to Synod's own use of the same code. In `X as Y`, X is the present name and Y the released one.
//
// A name comes from ./adapters if the current code alone would no longer serve those programs, for example because a
// field was renamed. The adapter supplies the released form.

export { /** @deprecated Internal, with no public replacement. */ Directory } from '../../member/disk/directory.ts'
export { /** @deprecated Internal, with no public replacement. */ DirectoryUnusable } from '../../member/disk/directory.ts'
export { /** @deprecated Internal, with no public replacement. */ type Identity } from '../../member/disk/directory.ts'
export { /** @deprecated Internal, with no public replacement. */ type Peers } from '../../member/disk/directory.ts'
export { /** @deprecated Internal, with no public replacement. */ MemberCounters } from './adapters/member.ts'
export { /** @deprecated Internal, with no public replacement. */ MemberCounters as Tally } from './adapters/member.ts'
export { /** @deprecated Internal, with no public replacement. */ consentIn } from '../../member/membership/consent.ts'
export { /** @deprecated Internal, with no public replacement. */ mayReplaceContact } from '../../member/membership/consent.ts'
export { /** @deprecated Internal, with no public replacement. */ signerIn } from '../../member/membership/consent.ts'
export { /** @deprecated Internal, with no public replacement. */ writeConsent } from '../../member/membership/consent.ts'
export { /** @deprecated Internal, with no public replacement. */ writeContactWithKey as writeNewcomer } from '../../member/membership/consent.ts'
export { /** @deprecated Use `Member`. */ Member as ConsentingMember } from './adapters/member.ts'
export { /** @deprecated Internal, with no public replacement. */ addressIn } from '../../member/membership/contact.ts'
export { /** @deprecated Internal, with no public replacement. */ contactLengthMax } from '../../member/membership/contact.ts'
export { /** @deprecated Internal, with no public replacement. */ isContact } from '../../member/membership/contact.ts'
export { /** @deprecated Internal, with no public replacement. */ mergeContact } from '../../member/membership/contact.ts'
export { /** @deprecated Internal, with no public replacement. */ readContact } from '../../member/membership/contact.ts'
export { /** @deprecated Internal, with no public replacement. */ writeContact } from '../../member/membership/contact.ts'
export { /** @deprecated Internal, with no public replacement. */ type Address } from '../../member/membership/contact.ts'
export { /** @deprecated Use `MembershipChanged`. */ type MembershipChanged as Changed } from '../../member/membership/membership-changes.ts'
export { /** @deprecated Use `MemberDescription`. */ type MemberDescription as About } from '../../member/membership/self-description.ts'
export { /** @deprecated Internal, with no public replacement. */ type Participant } from '../../participant/index.ts'
export { /** @deprecated Internal, with no public replacement. */ readPeerMessage } from '../../member/base/peer-messages.ts'
export { /** @deprecated Internal, with no public replacement. */ readPeerMessage as readWire } from '../../member/base/peer-messages.ts'
export { /** @deprecated Use `MemberParts`. */ type MemberParts as Parts } from './adapters/member.ts'
export { /** @deprecated Internal, with no public replacement. */ withFetchLimit } from './adapters/fetch-limit.ts'
export { /** @deprecated Internal, with no public replacement. */ StateDigest } from '../../member/snapshots/state-digest.ts'
