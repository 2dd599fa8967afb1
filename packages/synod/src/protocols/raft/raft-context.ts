import type {
  AnswersReads,
  ChangesMembership,
  Decides,
  Environment,
  InstallsSnapshots,
  Leads,
} from '../../core/index.ts'
import { fold } from './durable.ts'
import type { Durable, HardState, Message } from './messages.ts'
import type { RaftOptions } from './options.ts'
import type { RaftState } from './state.ts'

/** The effects that `Raft` needs from its host, such as messages, timers, storage and the `decide` callback. */
export type RaftEnvironment = Environment<Message, Durable> &
  Decides &
  Leads &
  AnswersReads &
  ChangesMembership &
  InstallsSnapshots

/** The argument of every protocol rule: one member's state, environment and options. */
export interface RaftContext {
  state: RaftState
  readonly env: RaftEnvironment
  readonly options: RaftOptions
}

/** The fields that every record repeats. */
export function hardState(state: RaftState): HardState {
  return { currentTerm: state.currentTerm, votedFor: state.votedFor }
}

/**
 * Writes a record and applies it. This is the only way that persistent state changes at run time, so replaying the
 * journal yields the same state.
 */
export function record(raft: RaftContext, durable: Durable): void {
  fold(raft.state, durable)
  // Flag each record that is written during a repair, so that a later startup does not take the log to be complete.
  raft.env.persist(raft.state.repair === undefined ? durable : { ...durable, repairing: true })
}
