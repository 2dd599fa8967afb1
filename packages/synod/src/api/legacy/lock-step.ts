// Names that `synod/lock-step` exported in an earlier release, and that have since been renamed or retired. ../lock-
// step.ts re-exports them, so that existing programs keep working.

export { /** @deprecated Internal, with no public replacement. */ signedValueCodec } from '../../protocols/lock-step/codec.ts'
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
