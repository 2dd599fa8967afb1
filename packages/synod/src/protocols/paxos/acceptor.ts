import type { NodeId } from '../../core/index.ts'
import { isLower, type Accept, type Ballot, type Prepare } from './messages.ts'
import { armRetry } from './proposer.ts'
import { broadcast, remember, type Replica } from './replica.ts'

// Paxos's safety rests on the acceptor's durable state. Even after a crash, an acceptor never takes part in a ballot
// lower than one that it promised, and never forgets the last proposal that it accepted. `remember` writes a record,
// and `env.send` holds a message back until that record is durable.

/** Phase 1b: promises to ignore lower ballots, and reports the last accepted proposal. */
export function onPrepare(paxos: Replica, { ballot }: Prepare, from: NodeId): void {
  const { state, env } = paxos
  if (isLower(ballot, state.promised)) return refuse(paxos, ballot, from)

  if (isLower(state.promised, ballot)) remember(paxos, { type: 'promised', ballot })
  env.send(from, { type: 'promise', ballot, accepted: state.accepted })
}

/** Phase 2b. The acceptor checks its promise again, since it may have promised a higher ballot after phase 1. */
export function onAccept(paxos: Replica, { ballot, value }: Accept, from: NodeId): void {
  const { state, env, options } = paxos
  if (isLower(ballot, state.promised)) return refuse(paxos, ballot, from)

  remember(paxos, { type: 'accepted', ballot, value })
  if (options.acceptedTo === 'everybody') broadcast(paxos, { type: 'accepted', ballot, value })
  else env.send(from, { type: 'accepted', ballot, value })
  // If this node never hears which value was chosen, the timer makes it start a ballot to find out.
  armRetry(paxos)
}

/** A refusal promises nothing, so it need not wait for the disk. */
function refuse({ state, env }: Replica, ballot: Ballot, from: NodeId): void {
  env.sendAhead(from, { type: 'refused', ballot, promised: state.promised })
}
