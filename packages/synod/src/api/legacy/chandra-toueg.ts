// Names that `synod/chandra-toueg` exported in an earlier release, and that have since been renamed or retired.
// ../chandra-toueg.ts re-exports them, so that existing programs keep working.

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
