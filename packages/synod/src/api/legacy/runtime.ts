// The deprecated exports of `synod/runtime`. An earlier release exported each of these names, which has since been
// renamed or made internal. Removing a name would break the programs that import it, so the entry point (../runtime.ts)
// re-exports this file.
//
// Each deprecation comment names the replacement, if any. It stands inside the braces, to apply only to this import
// path, and not to Synod's own use of the same code. In `X as Y`, X is the present name and Y the released one.
//
// A name comes from ./adapters if the current code alone would no longer serve those programs, for example because a
// field was renamed. The adapter supplies the released form.

export { /** @deprecated Use `setInterval`. */ startInterval } from '../../platform/timeout.ts'
export { /** @deprecated Use `setTimeout`. */ startTimeout } from '../../platform/timeout.ts'
export { /** @deprecated Internal, with no public replacement. */ type DirectoryLock } from '../../runtime/disk/directory-lock.ts'
export { /** @deprecated Internal, with no public replacement. */ lockDirectory } from '../../runtime/disk/directory-lock.ts'
export { /** @deprecated Internal, with no public replacement. */ lockOwner } from '../../runtime/disk/directory-lock.ts'
export { /** @deprecated Internal, with no public replacement. */ type DiskCounters } from '../../runtime/disk/metered-disk.ts'
export { /** @deprecated Internal, with no public replacement. */ durationBounds } from '../../runtime/disk/metered-disk.ts'
export { /** @deprecated Internal, with no public replacement. */ createDirectory } from '../../runtime/disk/create-directory.ts'
export { /** @deprecated Internal, with no public replacement. */ type Enter } from '../../runtime/disk/node-disk.ts'
export { /** @deprecated Use `runParticipant`, or `replicate` from `synod`. */ NodeDisk } from '../../runtime/disk/node-disk.ts'
export { /** @deprecated Use `runParticipant`, or `replicate` from `synod`. */ GuardedHost } from '../../runtime/guarded-host.ts'
export { /** @deprecated Internal, with no public replacement. */ addedKeyProblem as newcomerKeyProblem } from '../../runtime/added-member-keys.ts'
export { /** @deprecated Internal, with no public replacement. */ AddedMemberKeys as NewcomerKeys } from '../../runtime/added-member-keys.ts'
export { /** @deprecated Use `runParticipant`, or `replicate` from `synod`. */ NodeClock } from '../../runtime/node-clock.ts'
export { /** @deprecated Use `crc32` from `node:zlib`. */ nativeChecksum } from '../../runtime/node-ports.ts'
export { /** @deprecated Use `runParticipant`, or `replicate` from `synod`. */ NodePorts } from '../../runtime/node-ports.ts'
export { /** @deprecated Use `runParticipant`, or `replicate` from `synod`. */ type NodePortsOptions } from '../../runtime/node-ports.ts'
export { /** @deprecated Use `replicate` from `synod`. */ HaltedAtStart } from '../../runtime/start-member.ts'
export { /** @deprecated Use `replicate` from `synod`. */ type OpeningMember } from '../../runtime/start-member.ts'
export { /** @deprecated Use `replicate` from `synod`. */ type RunningMember } from '../../runtime/start-member.ts'
export { /** @deprecated Use `replicate` from `synod`. */ type StartMemberOptions } from '../../runtime/start-member.ts'
export { /** @deprecated Use `replicate` from `synod`. */ startMember } from '../../runtime/start-member.ts'
export { /** @deprecated Internal, with no public replacement. */ storedIdentity } from '../../runtime/stored-identity.ts'
export { /** @deprecated Internal, with no public replacement. */ type StoredIdentity } from '../../runtime/stored-identity.ts'
export { /** @deprecated Use `MemberTls`. */ type PeerTls } from '../../runtime/transport/tls-settings.ts'
export { /** @deprecated Internal, with no public replacement. */ alternativeNames } from '../../runtime/transport/certificate-names.ts'
export { /** @deprecated Internal, with no public replacement. */ memberNamesIn } from '../../runtime/transport/certificate-names.ts'
export { /** @deprecated Internal, with no public replacement. */ memberUri } from '../../runtime/transport/certificate-names.ts'
export { /** @deprecated Internal, with no public replacement. */ namesHost } from '../../runtime/transport/certificate-names.ts'
export { /** @deprecated Internal, with no public replacement. */ askForIntroduction } from '../../runtime/transport/introduction.ts'
export { /** @deprecated Internal, with no public replacement. */ saidBy } from '../../runtime/transport/introduction.ts'
export { /** @deprecated Internal, with no public replacement. */ type AddressBook } from '../../runtime/transport/peer.ts'
export { /** @deprecated Internal, with no public replacement. */ defaultLimits } from '../../runtime/transport/limits.ts'
export { /** @deprecated Internal, with no public replacement. */ type Identity } from '../../runtime/transport/context.ts'
export { /** @deprecated Use `runParticipant`, or `replicate` from `synod`. */ type TransportLimits } from '../../runtime/transport/limits.ts'
export { /** @deprecated Internal, with no public replacement. */ type PeerTraffic } from '../../runtime/transport/traffic.ts'
export { /** @deprecated Use `runParticipant`, or `replicate` from `synod`. */ Transport } from './adapters/transport.ts'
export { /** @deprecated Use `runParticipant`, or `replicate` from `synod`. */ type TransportOptions } from '../../runtime/transport/transport.ts'
