// The deprecated exports of `synod/paxos`. An earlier release exported each of these names, which has since been
// renamed or made internal. Removing a name would break the programs that import it, so the entry point (../paxos.ts)
// re-exports this file.
//
// Each deprecation comment names the replacement, if any. It stands inside the braces, to apply only to this import
// path, and not to Synod's own use of the same code. In `X as Y`, X is the present name and Y the released one.

export { /** @deprecated Internal. `synod simulate` checks the invariants. */ paxosInvariants } from '../../protocols/paxos/invariants.ts'
export { /** @deprecated Internal. `synod simulate` checks the invariants. */ type PaxosNode } from '../../protocols/paxos/paxos-node.ts'
export { /** @deprecated Internal. `synod explore` checks the protocol. */ isIrrelevant } from '../../protocols/paxos/irrelevant-messages.ts'
export { /** @deprecated Internal. `synod explore` checks the protocol. */ isIrrelevant as isDead } from '../../protocols/paxos/irrelevant-messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'accept' }>`. */ type Accept } from '../../protocols/paxos/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'accepted' }>`. */ type Accepted } from '../../protocols/paxos/messages.ts'
export { /** @deprecated Internal. Derive the type from `Durable`. */ type Ballot } from '../../protocols/paxos/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'chosen' }>`. */ type Chosen } from '../../protocols/paxos/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'prepare' }>`. */ type Prepare } from '../../protocols/paxos/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'promise' }>`. */ type Promised } from '../../protocols/paxos/messages.ts'
export { /** @deprecated Internal. Derive the type from `Durable`. */ type Proposal } from '../../protocols/paxos/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'refused' }>`. */ type Refused } from '../../protocols/paxos/messages.ts'
export { /** @deprecated Use `Extract<Message, { type: 'wish' }>`. */ type Wish } from '../../protocols/paxos/messages.ts'
export { /** @deprecated Internal, with no public replacement. */ quorumsOf } from '../../protocols/paxos/options.ts'
export { /** @deprecated The constructor creates the state. */ initialState } from '../../protocols/paxos/state.ts'
export { /** @deprecated Internal. Derive the type from `PaxosState`. */ type Attempt } from '../../protocols/paxos/state.ts'
export { /** @deprecated Internal. Derive the type from `PaxosState`. */ type Votes } from '../../protocols/paxos/state.ts'
