import type {
  AnswersReads,
  ChangesMembership,
  Decides,
  Environment,
  InstallsSnapshots,
  Leads,
} from '../../core/index.ts'
import { applyRecord } from './durable.ts'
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

/** What Raft's functions work on: one member's state, environment and options. */
export interface RaftContext {
  state: RaftState
  readonly env: RaftEnvironment
  readonly options: RaftOptions
}

/** The current term and vote, which every journal record includes. */
export function hardState(state: RaftState): HardState {
  return { currentTerm: state.currentTerm, votedFor: state.votedFor }
}

/**
 * Writes a record and applies it. This is the only way that persistent state changes at run time, so replaying the
 * journal yields the same state.
 */
export function record(raft: RaftContext, durable: Durable): void {
  applyRecord(raft.state, durable)
  // `repair` is set while the member has lost records. Flag what it writes meanwhile, or a later startup could take
  // such a record as evidence that the log is complete.
  raft.env.persist(raft.state.repair === undefined ? durable : { ...durable, repairing: true })
}
