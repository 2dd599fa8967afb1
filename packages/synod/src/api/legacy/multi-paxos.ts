// The deprecated exports of `synod/multi-paxos`. An earlier release exported each of these names, which has since been
// renamed or made internal. Removing a name would break the programs that import it, so the entry point
// (../multi-paxos.ts) re-exports this file.
//
// Each deprecation comment names the replacement, if any. It stands inside the braces, to apply only to this import
// path, and not to Synod's own use of the same code. In `X as Y`, X is the present name and Y the released one.
//
// A name comes from ./adapters if the current code alone would no longer serve those programs, for example because a
// field was renamed. The adapter supplies the released form.

export { /** @deprecated Internal, with no public replacement. */ durablePart } from './adapters/multi-paxos.ts'
export { /** @deprecated Internal, with no public replacement. */ restore } from '../../protocols/multi-paxos/durable.ts'
export { /** @deprecated Internal. `synod simulate` checks the invariants. */ multiPaxosInvariants } from '../../protocols/multi-paxos/invariants.ts'
export { /** @deprecated Internal. `synod simulate` checks the invariants. */ type MultiPaxosNode } from '../../protocols/multi-paxos/invariants.ts'
export { /** @deprecated Internal. `synod explore` checks the protocol. */ isIrrelevant } from '../../protocols/multi-paxos/irrelevant-messages.ts'
export { /** @deprecated Internal. `synod explore` checks the protocol. */ isIrrelevant as isDead } from '../../protocols/multi-paxos/irrelevant-messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'accept' }>`. */ type Accept } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Internal. Derive the type from `MultiPaxosState`. */ type Accepted } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Internal. Derive the type from `Durable`. */ type AcceptedRecord } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'accepted' }>`. */ type AcceptedSlots } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'askPromise' }>`. */ type AskPromise } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Internal. Derive the type from `MultiPaxosState`. */ type Ballot } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'canvass' }>`. */ type Canvass } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Internal. Derive the type from `Durable`. */ type CheckpointRecord } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'chosen' }>`. */ type Chosen } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'handOver' }>`. */ type HandOver } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Internal. Derive the type from `Durable`. */ type HardState } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'installSnapshot' }>`. */ type InstallSnapshot } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'learn' }>`. */ type Learn } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Internal, with no public replacement. */ type Placed } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Internal, with no public replacement. */ type PlacedMembers } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Internal. Derive the type from `MultiPaxosState`. */ type PlacedMembership } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'prepare' }>`. */ type Prepare } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'promise' }>`. */ type Promise } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Internal, with no public replacement. */ type Proposal } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'refused' }>`. */ type Refused } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Internal. Derive the type from `MultiPaxosState`. */ type Repair } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Internal. Derive the type from `Durable`. */ type RepairedRecord } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Internal. Derive the type from `Durable`. */ type RepairingRecord } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Internal. Derive the type from `Durable`. */ type SnapshotRecord } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'support' }>`. */ type Support } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'tellPromise' }>`. */ type TellPromise } from '../../protocols/multi-paxos/messages.ts'
export { /** @deprecated The constructor creates the state. */ initialState } from './adapters/multi-paxos.ts'
export { /** @deprecated Internal. Derive the type from `MultiPaxosState`. */ type OpenSlot } from '../../protocols/multi-paxos/state.ts'
export { /** @deprecated Internal. Derive the type from `MultiPaxosState`. */ type PendingRead } from '../../protocols/multi-paxos/state.ts'
export { /** @deprecated Internal. Derive the type from `MultiPaxosState`. */ type Progress } from './adapters/multi-paxos.ts'
export { /** @deprecated Internal. Derive the type from `MultiPaxosState`. */ type PromiseProgress } from '../../protocols/multi-paxos/state.ts'
export { /** @deprecated Internal. Derive the type from `MultiPaxosState`. */ type Role } from '../../protocols/multi-paxos/state.ts'
