// The deprecated exports of `synod`. An earlier release exported each of these names, which has since been renamed or
// made internal. Removing a name would break the programs that import it, so the entry point (../browser.ts) re-exports
// this file.
//
// Each deprecation comment names the replacement, if any. It stands inside the braces, to apply only to this import
// path, and not to Synod's own use of the same code. In `X as Y`, X is the present name and Y the released one.
//
// A name comes from ./adapters if the current code alone would no longer serve those programs, for example because a
// field was renamed. The adapter supplies the released form.

export { /** @deprecated Use `crc32` from `node:zlib`. */ crc32 } from '../../core/checksum.ts'
export { /** @deprecated Use `EngineStatus`. */ type Standing } from './adapters/engine.ts'
export { /** @deprecated Use `ByzantineEngine`. */ type Distrust } from './adapters/engine.ts'
export { /** @deprecated Internal, with no public replacement. */ isNodeId } from '../../core/contract.ts'
export { /** @deprecated Read `LogEngine.status`. */ standingOf } from './adapters/engine.ts'
export { /** @deprecated Implement `LogEngine.status`. */ withStatus } from './adapters/engine.ts'
export { /** @deprecated Use `LogEngine`. */ type GivenEngine } from './adapters/engine.ts'
export { /** @deprecated Internal, with no public replacement. */ beginFrame } from '../../core/frame.ts'
export { /** @deprecated Internal, with no public replacement. */ openFrame } from '../../core/frame.ts'
export { /** @deprecated Internal, with no public replacement. */ sealFrame } from '../../core/frame.ts'
export { /** @deprecated Use a metrics library. */ doublingBounds } from '../../core/histogram.ts'
export { /** @deprecated Use a metrics library. */ Histogram } from '../../core/histogram.ts'
export { /** @deprecated Internal, with no public replacement. */ applyMembershipSteps } from '../../core/membership-steps.ts'
export { /** @deprecated Internal, with no public replacement. */ applyMembershipSteps as takeSteps } from '../../core/membership-steps.ts'
export { /** @deprecated Internal, with no public replacement. */ type MembershipStep } from '../../core/membership-steps.ts'
export { /** @deprecated Internal, with no public replacement. */ isJoint } from '../../core/membership.ts'
export { /** @deprecated Internal, with no public replacement. */ isSameMembership } from '../../core/membership.ts'
export { /** @deprecated Internal, with no public replacement. */ membersOf } from '../../core/membership.ts'
export { /** @deprecated Internal, with no public replacement. */ readMembership } from '../../core/membership.ts'
export { /** @deprecated Internal, with no public replacement. */ membershipProblem } from '../../core/membership.ts'
export { /** @deprecated Internal, with no public replacement. */ membershipProblem as unsound } from '../../core/membership.ts'
export { /** @deprecated Use `simpleMembership`. */ simpleMembership as voting } from '../../core/membership.ts'
export { /** @deprecated Internal, with no public replacement. */ writeMembership } from '../../core/membership.ts'
export { /** @deprecated Use `Math.exp`, whose result may differ between platforms. */ exp } from '../../core/portable-math.ts'
export { /** @deprecated Use `Math.log`, whose result may differ between platforms. */ ln } from '../../core/portable-math.ts'
export { /** @deprecated Internal, with no public replacement. */ lnErfc } from '../../core/portable-math.ts'
export { /** @deprecated Internal, with no public replacement. */ committedIndex } from '../../core/quorum.ts'
export { /** @deprecated Internal, with no public replacement. */ voteResult } from '../../core/quorum.ts'
export { /** @deprecated Internal, with no public replacement. */ voteResult as tally } from '../../core/quorum.ts'
export { /** @deprecated Internal, with no public replacement. */ type Electorate } from '../../core/quorum.ts'
export { /** @deprecated Internal, with no public replacement. */ type VoteResult } from '../../core/quorum.ts'
export { /** @deprecated Use `choose`. */ random } from '../../core/random.ts'
export { /** @deprecated Use `createHash` from `node:crypto`. */ digestFrom } from '../../core/sha256.ts'
export { /** @deprecated Use `createHash` from `node:crypto`. */ readWords } from '../../core/sha256.ts'
export { /** @deprecated Use `createHash` from `node:crypto`. */ sha256 } from '../../core/sha256.ts'
export { /** @deprecated Use `createHash` from `node:crypto`. */ sha256Compress } from '../../core/sha256.ts'
export { /** @deprecated Use `createHash` from `node:crypto`. */ sha256Start } from '../../core/sha256.ts'
export { /** @deprecated Use `createHash` from `node:crypto`. */ sha256Words } from '../../core/sha256.ts'
export { /** @deprecated Use `subprotocolEnvironment`. */ subprotocolEnvironment as lend } from '../../core/subprotocol.ts'
export { /** @deprecated Use `Subprotocol`. */ Subprotocol as Part } from '../../core/subprotocol.ts'
export { /** @deprecated Use `subprotocolTimer`. */ subprotocolTimer as timerOf } from '../../core/subprotocol.ts'
export { /** @deprecated Use `SubprotocolEnvironment`. */ type SubprotocolEnvironment as PartEnvironment } from '../../core/subprotocol.ts'
export { /** @deprecated Internal, with no public replacement. */ tlsFailure } from '../../core/tls-failure.ts'
export { /** @deprecated Internal, with no public replacement. */ tlsReason } from '../../core/tls-failure.ts'
