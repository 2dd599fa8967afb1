// The deprecated exports of `synod/ben-or`. An earlier release exported each of these names, which has since been
// renamed or made internal. Removing a name would break the programs that import it, so the entry point (../ben-or.ts)
// re-exports this file.
//
// Each deprecation comment names the replacement, if any. It stands inside the braces, to apply only to this import
// path, and not to Synod's own use of the same code. In `X as Y`, X is the present name and Y the released one.

export { /** @deprecated Internal. `synod simulate` checks the invariants. */ benOrInvariants } from '../../protocols/ben-or/invariants.ts'
export { /** @deprecated Internal. `synod simulate` checks the invariants. */ type BenOrNode } from '../../protocols/ben-or/invariants.ts'
export { /** @deprecated Internal. `synod explore` checks the protocol. */ isIrrelevant } from '../../protocols/ben-or/irrelevant-messages.ts'
export { /** @deprecated Internal. `synod explore` checks the protocol. */ isIrrelevant as isDead } from '../../protocols/ben-or/irrelevant-messages.ts'
export { /** @deprecated Internal, with no public replacement. */ type ByNode } from '../../protocols/ben-or/messages.ts'
export { /** @deprecated Internal, with no public replacement. */ type Choice } from '../../protocols/ben-or/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'decided' }>`. */ type Decided } from '../../protocols/ben-or/messages.ts'
export { /** @deprecated Internal. Derive the type from `BenOrState`. */ type Exchange } from '../../protocols/ben-or/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'missing' }>`. */ type Missing } from '../../protocols/ben-or/messages.ts'
export { /** @deprecated Internal. Derive the type from `Message`. */ type Vote } from '../../protocols/ben-or/messages.ts'
export { /** @deprecated Internal, with no public replacement. */ thresholdsOf } from '../../protocols/ben-or/options.ts'
export { /** @deprecated Internal, with no public replacement. */ type Thresholds } from '../../protocols/ben-or/options.ts'
export { /** @deprecated The constructor creates the state. */ initialState } from '../../protocols/ben-or/state.ts'
export { /** @deprecated Internal. Derive the type from `BenOrState`. */ type Heard } from '../../protocols/ben-or/state.ts'
export { /** @deprecated Internal. Derive the type from `BenOrState`. */ type Votes } from '../../protocols/ben-or/state.ts'
