// The deprecated exports of `synod/lock-step`. An earlier release exported each of these names, which has since been
// renamed or made internal. Removing a name would break the programs that import it, so the entry point
// (../lock-step.ts) re-exports this file.
//
// Each deprecation comment names the replacement, if any. It stands inside the braces, to apply only to this import
// path, and not to Synod's own use of the same code.

export { /** @deprecated Internal, with no public replacement. */ signedValueCodec } from '../../protocols/lock-step/signed-value-codec.ts'
export { /** @deprecated Internal, with no public replacement. */ interactiveConsistency } from '../../protocols/lock-step/invariants.ts'
export { /** @deprecated Internal. `synod simulate` checks the invariants. */ lockStepInvariants } from '../../protocols/lock-step/invariants.ts'
export { /** @deprecated Internal, with no public replacement. */ type FinalProperty } from '../../protocols/lock-step/invariants.ts'
export { /** @deprecated Internal, with no public replacement. */ type Finished } from '../../protocols/lock-step/invariants.ts'
export { /** @deprecated Internal. `synod simulate` checks the invariants. */ type LockStepNode } from '../../protocols/lock-step/invariants.ts'
export { /** @deprecated Internal. Derive the type from `LockStepMessage`. */ type Begin } from '../../protocols/lock-step/messages.ts'
export { /** @deprecated Internal. Derive the type from `LockStepMessage`. */ type Said } from '../../protocols/lock-step/messages.ts'
export { /** @deprecated Internal, with no public replacement. */ countersigned } from '../../protocols/lock-step/signed-value.ts'
export { /** @deprecated Internal, with no public replacement. */ isSound } from '../../protocols/lock-step/signed-value.ts'
export { /** @deprecated Internal, with no public replacement. */ type Scope } from '../../protocols/lock-step/signed-value.ts'
export { /** @deprecated Internal, with no public replacement. */ type SignatureOf } from '../../protocols/lock-step/signed-value.ts'
export { /** @deprecated Internal, with no public replacement. */ type SignedValue } from '../../protocols/lock-step/signed-value.ts'
export { /** @deprecated Internal. Derive the type from `LockStepState`. */ type Heard } from '../../protocols/lock-step/state.ts'
export { /** @deprecated Internal, with no public replacement. */ roundLength } from '../../protocols/lock-step/timing.ts'
