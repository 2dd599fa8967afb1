import type { Command, NodeId, Protocol } from '../../core/index.ts'
import { onAccept, onPrepare } from './acceptor.ts'
import { learn, onAccepted } from './learner.ts'
import type { Durable, Message } from './messages.ts'
import { quorumsOf, type PaxosOptions, type Quorums } from './options.ts'
import { armRetry, onPromise, onRefused, onRetry, onPropose } from './proposer.ts'
import type { PaxosEnvironment, Replica } from './replica.ts'
import { fold, initialState, type PaxosState } from './state.ts'

/**
 * A node of single-decree Paxos, in which the nodes agree on one value. It acts as proposer, acceptor and learner,
 * whose rules are in the files of those names. It performs no I/O, and reports the chosen value through `env.decide`.
 */
export class Paxos implements Protocol<PaxosState, Message, Durable>, Replica {
  state: PaxosState = initialState()
  readonly env: PaxosEnvironment
  readonly nodes: readonly NodeId[]
  readonly options: PaxosOptions
  readonly quorums: Quorums

  /** `nodes` lists all nodes, including this one. */
  constructor(env: PaxosEnvironment, nodes: readonly NodeId[], options: PaxosOptions) {
    this.env = env
    this.nodes = nodes
    this.options = options
    this.quorums = quorumsOf(options, nodes.length)
  }

  /** Applies one record from the disk to the state. After a restart, this is called for each record before `start`. */
  restore(record: Durable): void {
    fold(this.state, record)
  }

  start(): void {
    const { chosen, accepted } = this.state
    // If the outcome is known, report it again. `decide` takes a log index, which is always 1 for the single decision.
    // A node that has accepted a value but does not know the outcome sets a timer. If nobody tells it the outcome, it
    // then finds out with a ballot of its own.
    if (chosen !== undefined) this.env.decide(1, chosen.ballot.round, chosen.value)
    else if (accepted !== undefined) armRetry(this)
  }

  /** Proposes a value. Exactly one value is decided, which may be another node's. */
  propose(value: Command): void {
    onPropose(this, value)
  }

  /** The only timer is `retry`, which starts a new ballot. */
  timeout(): void {
    onRetry(this)
  }

  receive(message: Message, from: NodeId): void {
    if (this.state.chosen !== undefined) return this.replyWithChosen(message, from)

    switch (message.type) {
      // Another node has forwarded a value for this one to propose.
      case 'wish':
        return onPropose(this, message.value)
      case 'prepare':
        return onPrepare(this, message, from)
      case 'promise':
        return onPromise(this, message, from)
      case 'accept':
        return onAccept(this, message, from)
      case 'accepted':
        return onAccepted(this, message, from)
      case 'refused':
        return onRefused(this, message)
      case 'chosen':
        return learn(this, message)
    }
  }

  /** Once a value is chosen, responds to every request with it. */
  private replyWithChosen({ type }: Message, from: NodeId): void {
    const { chosen } = this.state
    const isRequest = type === 'wish' || type === 'prepare' || type === 'accept'
    if (chosen === undefined || !isRequest) return

    // This message promises nothing, so it need not wait for the disk.
    this.env.sendAhead(from, { type: 'chosen', ...chosen })
  }
}
