/**
 * Single-decree Paxos, from "Paxos Made Simple" (Lamport 2001), §2. Every node is a proposer, an acceptor and a learner.
 * Fill in the methods, one stage at a time. To check your work, run: npx synod exercise paxos FILE
 *
 *     Stage 1  One proposer         §2.2, §2.3
 *     Stage 2  Competing proposers  §2.2, §2.4
 *     Stage 3  Persistence          §2.5
 *
 * Your class reaches the world only through `env`:
 *
 *     env.self                      the ID of this node; `nodes` lists all IDs, including this one
 *     env.send(to, message)         the message may be lost, delayed, reordered or duplicated
 *     env.setTimer(name, min, max)  calls timeout(name) once, after a random delay in milliseconds;
 *                                   setting a timer again restarts it
 *     env.clearTimer(name)
 *     env.persist(record)           appends a record to the disk; later sends wait until it is durable
 *
 * Keep all mutable data in `state`, as plain objects and arrays. Do not use Math.random, Date, setTimeout or await.
 * The checks read the state and the messages below, so keep their names. You may add fields to both, and messages of
 * other types, such as a rejection.
 */
import { choose, type NodeId } from 'synod'
import { describeProtocol, jsonCommand, type ParticipantEnvironment } from 'synod/simulator'

/** A ballot is the paper's proposal number. It is greater than 0. */
type Proposal = { ballot: number; value: string }

type Prepare = { type: 'prepare'; ballot: number } // phase 1a
type Promised = { type: 'promise'; ballot: number; accepted: Proposal | null } // phase 1b
type Accept = { type: 'accept'; ballot: number; value: string } // phase 2a
type Accepted = { type: 'accepted'; ballot: number; value: string } // phase 2b
type Message = Prepare | Promised | Accept | Accepted

type State = {
  /** The highest ballot that this acceptor has promised or accepted. */
  promised: number
  /** The last proposal that this acceptor has accepted. */
  accepted: Proposal | null
  decided: boolean
  // Add what the proposer and the learner need.
}

/** A record on disk. You may choose another layout. */
type Durable = Partial<State>
type Environment = ParticipantEnvironment<Message, Durable>

export class Paxos {
  state: State = { promised: 0, accepted: null, decided: false }
  readonly env: Environment
  readonly nodes: readonly NodeId[]

  constructor(env: Environment, nodes: readonly NodeId[]) {
    this.env = env
    this.nodes = nodes
  }

  /** After a restart, this is called with each persisted record, oldest first. It must not use `env`. */
  restore(record: Durable): void {
    // Stage 3: rebuild what must survive a crash. Call env.persist wherever you change it, before env.send.
  }

  /** Called at every start, after `restore`. */
  start(): void {}

  /** A client's value. This node must now keep trying until it has decided. Clients may call this more than once. */
  propose(value: string): void {
    // Stage 1: send prepare to all nodes, including this one. Set a timer to between 200 and 600 ms.
    // Stage 2: use a ballot that no other node can use, above all that you have seen.
  }

  timeout(timer: string): void {
    // Stage 1: unless you have decided, try again with a higher ballot.
  }

  receive(message: Message, from: NodeId): void {
    switch (message.type) {
      case 'prepare':
        return this.onPrepare(message, from)
      case 'promise':
        return this.onPromise(message, from)
      case 'accept':
        return this.onAccept(message, from)
      case 'accepted':
        return this.onAccepted(message, from)
    }
  }

  onPrepare(message: Prepare, from: NodeId): void {
    // Stage 1: record your promise, and send it.
    // Stage 2: keep your earlier promises, and report what you have accepted.
  }

  onPromise(message: Promised, from: NodeId): void {
    // Stage 1: count the promises, and send accept.
    // Stage 2: choose a value that is safe to propose.
  }

  onAccept(message: Accept, from: NodeId): void {
    // Stage 1: record the proposal, and send accepted to the proposer or to all nodes.
    // Stage 2: keep your promises.
  }

  onAccepted(message: Accepted, from: NodeId): void {
    // Stage 1: call this.decide when you know that a proposal is chosen.
  }

  /** Reports the chosen value, at most once between restarts. */
  decide({ ballot, value }: Proposal): void {
    if (this.state.decided) return
    this.state.decided = true
    this.env.decide(1, ballot, jsonCommand(value))
  }
}

/** Lets `npx synod simulate FILE` and `npx synod explore FILE` run your class. */
export const subject = describeProtocol({
  name: 'my-paxos',
  make: (env: Environment, nodes: readonly NodeId[]) => new Paxos(env, nodes),
  pace: 400,
  decidesOnce: true,
  inputs: { propose: (stream) => ['red', 'green', 'blue'][choose(stream, 3)] ?? 'red' },
})
