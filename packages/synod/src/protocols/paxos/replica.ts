import type { Decides, Environment, NodeId } from '../../core/index.ts'
import type { Durable, Message } from './messages.ts'
import type { PaxosOptions, Quorums } from './options.ts'
import { fold, type PaxosState } from './state.ts'

/** The effects that `Paxos` needs from its host: messages, timers, storage and the `decide` callback. */
export type PaxosEnvironment = Environment<Message, Durable> & Decides

/** The argument of every role's rules: one node's state, environment and options. */
export interface Replica {
  state: PaxosState
  readonly env: PaxosEnvironment
  readonly nodes: readonly NodeId[]
  readonly options: PaxosOptions
  readonly quorums: Quorums
}

/** Applies a record to the state, and writes it to the journal. Messages from `env.send` wait until it is durable. */
export function remember({ state, env }: Replica, record: Durable): void {
  fold(state, record)
  env.persist(record)
}

/** Sends to all nodes, including this one, which is an acceptor and learner like the others. */
export function broadcast({ env, nodes }: Replica, message: Message): void {
  for (const id of nodes) env.send(id, message)
}
