// The deprecated exports of `synod/failure-detectors`. An earlier release exported each of these names, which has since
// been renamed or made internal. Removing a name would break the programs that import it, so the entry point
// (../failure-detectors.ts) re-exports this file.
//
// Each deprecation comment names the replacement, if any. It stands inside the braces, to apply only to this import
// path, and not to Synod's own use of the same code. In `X as Y`, X is the present name and Y the released one.

export { /** @deprecated Internal, with no public replacement. */ readDetectorMessage } from '../../protocols/failure-detectors/codec.ts'
export { /** @deprecated Internal, with no public replacement. */ writeDetectorMessage } from '../../protocols/failure-detectors/codec.ts'
export { /** @deprecated Use `DetectorProcess`. */ DetectorProcess as Watchman } from '../../protocols/failure-detectors/detector-process.ts'
export { /** @deprecated Use `DetectorProcessEnvironment`. */ type DetectorProcessEnvironment as WatchmanEnvironment } from '../../protocols/failure-detectors/detector-process.ts'
export { /** @deprecated Use `DetectorProcessState`. */ type DetectorProcessState as WatchmanState } from '../../protocols/failure-detectors/detector-process.ts'
export { /** @deprecated Internal. `synod simulate` checks the invariants. */ detectorInvariants } from '../../protocols/failure-detectors/invariants.ts'
export { /** @deprecated Internal. `synod simulate` checks the invariants. */ detectorInvariants as watchmanInvariants } from '../../protocols/failure-detectors/invariants.ts'
export { /** @deprecated Internal. `synod simulate` checks the invariants. */ type DetectorNode } from '../../protocols/failure-detectors/invariants.ts'
export { /** @deprecated Internal. `synod simulate` checks the invariants. */ type DetectorNode as WatchmanNode } from '../../protocols/failure-detectors/invariants.ts'
export { /** @deprecated Internal, with no public replacement. */ promises } from '../../protocols/failure-detectors/kinds.ts'
export { /** @deprecated Internal. Derive the type from `initialDetection`. */ type DetectorKind } from '../../protocols/failure-detectors/kinds.ts'
export { /** @deprecated Internal. Derive the type from `DetectorMessage`. */ type Stamp } from '../../protocols/failure-detectors/messages.ts'
export { /** @deprecated Internal, with no public replacement. */ arrived } from '../../protocols/failure-detectors/phi.ts'
export { /** @deprecated Internal, with no public replacement. */ later } from '../../protocols/failure-detectors/phi.ts'
export { /** @deprecated Internal, with no public replacement. */ noArrivals } from '../../protocols/failure-detectors/phi.ts'
export { /** @deprecated Internal, with no public replacement. */ phi } from '../../protocols/failure-detectors/phi.ts'
export { /** @deprecated Internal, with no public replacement. */ phiExponential } from '../../protocols/failure-detectors/phi.ts'
export { /** @deprecated Internal, with no public replacement. */ phiNormal } from '../../protocols/failure-detectors/phi.ts'
export { /** @deprecated Internal. Derive the type from `AccrualState`. */ type Arrivals } from '../../protocols/failure-detectors/phi.ts'
