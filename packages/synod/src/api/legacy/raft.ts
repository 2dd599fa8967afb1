// The deprecated exports of `synod/raft`. An earlier release exported each of these names, which has since been renamed
// or made internal. Removing a name would break the programs that import it, so the entry point (../raft.ts) re-exports
// this file.
//
// Each deprecation comment names the replacement, if any. It stands inside the braces, to apply only to this import
// path, and not to Synod's own use of the same code. In `X as Y`, X is the present name and Y the released one.
//
// A name comes from ./adapters if the current code alone would no longer serve those programs, for example because a
// field was renamed. The adapter supplies the released form.

export { /** @deprecated Internal, with no public replacement. */ durablePart } from './adapters/raft.ts'
export { /** @deprecated Internal, with no public replacement. */ restore } from '../../protocols/raft/durable.ts'
export { /** @deprecated Internal. `synod simulate` checks the invariants. */ raftInvariants } from '../../protocols/raft/invariants.ts'
export { /** @deprecated Internal. `synod explore` checks the protocol. */ isIrrelevant } from '../../protocols/raft/irrelevant-messages.ts'
export { /** @deprecated Internal. `synod explore` checks the protocol. */ isIrrelevant as isDead } from '../../protocols/raft/irrelevant-messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'appended' }>`. */ type Appended } from '../../protocols/raft/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'appendEntries' }>`. */ type AppendEntries } from '../../protocols/raft/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'askTerm' }>`. */ type AskTerm } from '../../protocols/raft/messages.ts'
export { /** @deprecated Use `Extract<Durable, { type: 'checkpoint' }>`. */ type CheckpointRecord } from '../../protocols/raft/messages.ts'
export { /** @deprecated Use `Extract<Durable, { type: 'entries' }>`. */ type EntriesRecord } from '../../protocols/raft/messages.ts'
export { /** @deprecated Internal. Derive the type from `RaftState`. */ type Entry } from '../../protocols/raft/messages.ts'
export { /** @deprecated Internal, with no public replacement. */ type HardState } from '../../protocols/raft/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'installSnapshot' }>`. */ type InstallSnapshot } from '../../protocols/raft/messages.ts'
export { /** @deprecated Internal. Derive the type from `RaftState`. */ type PlacedMembership } from '../../protocols/raft/messages.ts'
export { /** @deprecated Internal. Derive the type from `RaftState`. */ type Position } from '../../protocols/raft/messages.ts'
export { /** @deprecated Internal, with no public replacement. */ type Rejection } from '../../protocols/raft/messages.ts'
export { /** @deprecated Internal. Derive the type from `RaftState`. */ type Repair } from '../../protocols/raft/messages.ts'
export { /** @deprecated Use `Extract<Durable, { type: 'repaired' }>`. */ type RepairedRecord } from '../../protocols/raft/messages.ts'
export { /** @deprecated Use `Extract<Durable, { type: 'repairing' }>`. */ type RepairingRecord } from '../../protocols/raft/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'requestVote' }>`. */ type RequestVote } from '../../protocols/raft/messages.ts'
export { /** @deprecated Use `Extract<Durable, { type: 'snapshot' }>`. */ type SnapshotRecord } from '../../protocols/raft/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'tellTerm' }>`. */ type TellTerm } from '../../protocols/raft/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'timeoutNow' }>`. */ type TimeoutNow } from '../../protocols/raft/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'vote' }>`. */ type Vote } from '../../protocols/raft/messages.ts'
export { /** @deprecated The constructor creates the state. */ initialState } from './adapters/raft.ts'
export { /** @deprecated Internal, with no public replacement. */ type Inflight } from '../../protocols/raft/state.ts'
export { /** @deprecated Internal. Derive the type from `RaftState`. */ type PendingRead } from '../../protocols/raft/state.ts'
export { /** @deprecated Internal. Derive the type from `RaftState`. */ type Progress } from './adapters/raft.ts'
export { /** @deprecated Internal. Derive the type from `RaftState`. */ type Role } from '../../protocols/raft/state.ts'
export { /** @deprecated Internal, with no public replacement. */ WatchedStateChanges } from '../../protocols/raft/watched-state.ts'
export { /** @deprecated Internal, with no public replacement. */ WatchedStateChanges as Glance } from '../../protocols/raft/watched-state.ts'
export { /** @deprecated Internal. `synod simulate` checks the invariants. */ type RaftNode } from '../../protocols/raft/watched-state.ts'
export { /** @deprecated Internal, with no public replacement. */ type WatchedState } from '../../protocols/raft/watched-state.ts'
