// The deprecated exports of `synod/chandra-toueg`. An earlier release exported each of these names, which has since
// been renamed or made internal. Removing a name would break the programs that import it, so the entry point
// (../chandra-toueg.ts) re-exports this file.
//
// Each deprecation comment names the replacement, if any. It stands inside the braces, to apply only to this import
// path, and not to Synod's own use of the same code. In `X as Y`, X is the present name and Y the released one.

export { /** @deprecated Internal. `synod simulate` checks the invariants. */ chandraTouegInvariants } from '../../protocols/chandra-toueg/invariants.ts'
export { /** @deprecated Internal. `synod simulate` checks the invariants. */ type ChandraTouegNode } from '../../protocols/chandra-toueg/invariants.ts'
export { /** @deprecated Internal. `synod explore` checks the protocol. */ isIrrelevant } from '../../protocols/chandra-toueg/irrelevant-messages.ts'
export { /** @deprecated Internal. `synod explore` checks the protocol. */ isIrrelevant as isDead } from '../../protocols/chandra-toueg/irrelevant-messages.ts'
export { /** @deprecated Internal. Derive the type from `ChandraTouegState`. */ type Round } from '../../protocols/chandra-toueg/messages.ts'
export { /** @deprecated Internal. Derive the type from `Durable`. */ type StandRecord } from '../../protocols/chandra-toueg/messages.ts'
export { /** @deprecated Internal. Derive the type from `StrongMessage`. */ type Values } from '../../protocols/chandra-toueg/messages.ts'
export { /** @deprecated Internal, with no public replacement. */ initialBroadcastState } from '../../protocols/chandra-toueg/reliable-broadcast.ts'
export { /** @deprecated Internal, with no public replacement. */ ReliableBroadcast } from '../../protocols/chandra-toueg/reliable-broadcast.ts'
export { /** @deprecated Internal. Derive the type from `Message`. */ type BroadcastMessage } from '../../protocols/chandra-toueg/reliable-broadcast.ts'
export { /** @deprecated Internal. Derive the type from `ChandraTouegState`. */ type BroadcastState } from '../../protocols/chandra-toueg/reliable-broadcast.ts'
export { /** @deprecated Internal. Derive the type from `ChandraTouegState`. */ type Estimate } from '../../protocols/chandra-toueg/state.ts'
