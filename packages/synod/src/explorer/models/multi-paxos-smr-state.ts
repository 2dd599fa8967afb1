import type { Change, ModelState } from '../model.ts'

// The state of the model MultiPaxos-SMR: the replicas (`processes`), the clients (`shared`), and every message that was
// ever sent. The field names are those of the TLA+ specification, in which `bal` is short for ballot.

/** A command's name, such as `write 1` or `read 1`. A write stores its own name as the register's value. */
export type Command = string

/** A replica's last vote in one slot. Ballot 0 means that it has not voted. */
export interface Vote {
  readonly ballot: number
  readonly command: Command | undefined
}

/** One slot of a replica's log. */
export interface Instance {
  /**
   * A slot is `accepting` while a command is being voted on. If the leader changes before the commit, the slot becomes
   * `preparing`, until a leader proposes a command for it again.
   */
  readonly status: 'empty' | 'preparing' | 'accepting' | 'committed'
  readonly command: Command | undefined
  readonly voted: Vote
}

export interface Replica {
  /** The index of the replica that this one regards as the leader. */
  readonly leader: number | undefined
  /** The value of the last write. */
  readonly value: Command | undefined
  /** How many slots the replica knows to be committed. */
  readonly commitUpTo: number
  /** The ballot that this replica has prepared as a leader. It is 0 until a majority has replied. */
  readonly balPrepared: number
  /** The highest ballot that the replica has seen. */
  readonly balMaxKnown: number
  /** The log, which has one slot for each command. */
  readonly instances: readonly Instance[]
  /** Set once all commands have been answered. The replica then takes no further action. */
  readonly done: boolean
}

/** The events that clients see. `was` is the register's value before the command. */
export type Observed =
  | { readonly type: 'request'; readonly command: Command }
  | { readonly type: 'answer'; readonly command: Command; readonly was: Command | undefined }

export interface Clients {
  /** The commands that have not been answered yet. */
  readonly pending: readonly Command[]
  readonly observed: readonly Observed[]
}

export type Message =
  | { readonly type: 'prepare'; readonly source: number; readonly ballot: number }
  | { readonly type: 'prepareReply'; readonly source: number; readonly ballot: number; readonly votes: readonly Vote[] }
  | {
      readonly type: 'accept'
      readonly source: number
      readonly ballot: number
      readonly slot: number
      readonly command: Command | undefined
    }
  | { readonly type: 'acceptReply'; readonly source: number; readonly ballot: number; readonly slot: number }
  | { readonly type: 'commitNotice'; readonly upTo: number }

export type State = ModelState<Replica, Clients, Message>

/** What an action changes: `process: [i, next]` replaces a replica, `shared` the clients, and `sends` adds messages. */
export type Effect = Change<Replica, Clients, Message>
