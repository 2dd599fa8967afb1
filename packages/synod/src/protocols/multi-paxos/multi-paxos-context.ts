import type {
  AnswersReads,
  ChangesMembership,
  Decides,
  Environment,
  InstallsSnapshots,
  Leads,
} from '../../core/index.ts'
import { assertForward, fold } from './durable.ts'
import type { Durable, Message } from './messages.ts'
import type { MultiPaxosOptions } from './options.ts'
import type { MultiPaxosState } from './state.ts'

/** The effects that `MultiPaxos` needs from its host, such as messages, timers, storage and the `decide` callback. */
export type MultiPaxosEnvironment = Environment<Message, Durable> &
  Decides &
  Leads &
  AnswersReads &
  ChangesMembership &
  InstallsSnapshots

/** The argument of every protocol rule: one member's state, environment and options. */
export interface MultiPaxosContext {
  state: MultiPaxosState
  readonly env: MultiPaxosEnvironment
  readonly options: MultiPaxosOptions
}

/**
 * Writes a record and applies it. This is the only way that persistent state changes at run time, so replaying the
 * journal yields the same state.
 *
 * `assertForward` checks that the record lowers neither the promise nor the decided slot. `fold` applies it to the
 * state, just as a replay does.
 */
export function record(paxos: MultiPaxosContext, durable: Durable): void {
  assertForward(paxos.state, durable)
  fold(paxos.state, durable)
  paxos.env.persist(durable)
}
