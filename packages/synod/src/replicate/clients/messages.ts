/**
 * The messages between a client and a member. Each is one line: a JSON head, and optionally a tab and a value from
 * `encodeValue`. Unknown fields are ignored. See "Client connections" in docs/contribute/formats.md.
 *
 * @module
 */

export const protocolVersion = 1

// All lengths are in UTF-16 code units, as in `String.length`.

/** The longest value. It leaves space for the largest command that a member accepts. */
export const valueLengthMax: number = 20 * 2 ** 20
export const headLengthMax: number = 64 * 1024
/** For any one client, the `sequence` of its newest command minus that of its oldest unfinished one is below this. */
export const sequenceWindow = 4096
/** A stream pauses while items of this total length have been sent, but not yet reported as `consumed`. */
export const streamWindow: number = 2 ** 20

/** What a member tells its clients about itself and its cluster. */
export interface MemberStatus {
  readonly member: string
  readonly leader?: string | undefined
  /** Why the member cannot serve commands now. */
  readonly problem?: string | undefined
  /**
   * Rises each time the cluster recovers after a majority has lost records, which may undo commands.
   *
   * In a cluster with a `lineage`, it begins at the time of the founding. Members of 0.5.0 count that way, and clients
   * compare the numbers of all members.
   */
  readonly generation?: number | undefined
  /**
   * The random name that the cluster got when it was new. Absent if it began below cluster level 3. A member with a
   * `problem` may not know it yet.
   */
  readonly lineage?: string | undefined
  /** Set if the leader runs a command before it is in the log. */
  readonly runsOnLeader?: true | undefined
  /** The members' client addresses, by name. */
  readonly addresses: Readonly<Record<string, string>>
}

/**
 * Calls a command. The client may send the same call through several members, and its numbers let them apply it once.
 */
export interface CommandRequest {
  readonly type: 'command'
  readonly name: string
  /** The idempotency key, if the caller has given one. */
  readonly key: string | undefined
  /** Numbers the client's commands, from 1. */
  readonly sequence: number
  /** The client no longer waits for any command with a lower sequence number. */
  readonly lowest: number
  /**
   * The client promises that this call is not among the cluster's first `since` commands. The cluster remembers only a
   * limited number of clients. If it has forgotten a later command, that may have been this call, so it refuses the
   * call instead of perhaps applying it twice.
   */
  readonly since: number
  /** For how many more milliseconds the client waits. */
  readonly timeLeft?: number
  /** Set if an earlier attempt got no outcome, perhaps because the command is slow. */
  readonly isRetry?: true
}

export const subjects = ['commands', 'queries', 'events'] as const
export type Subject = (typeof subjects)[number]

/**
 * Sent by a client that trusts no single member (PBFT). It asks the member for a signed answer to the question in the
 * message's value. `about` says whether that is a batch of commands, a batch of queries, or a request for events.
 */
export interface VouchRequest {
  readonly type: 'vouch'
  readonly about: Subject
  /** Whether this member is to propose the batch. Otherwise it only waits for the outcomes. */
  readonly proposes: boolean
}

/** Begins a call. The member responds with any number of items, and then a result or an error. */
export type Request =
  | CommandRequest
  | VouchRequest
  /** Asks for the position of the newest event. */
  | { readonly type: 'position' }
  /** With `local`, the member answers from its own state, which may be stale. */
  | { readonly type: 'query'; readonly name: string; readonly local: boolean }
  /** Streams the events after a position. */
  | { readonly type: 'subscribe'; readonly after: string }
  | { readonly type: 'admin'; readonly name: string }

/** `id` identifies a call within its connection. */
export type ClientMessage =
  | { readonly type: 'hello'; readonly version: number; readonly client: string }
  | { readonly type: 'ping' }
  | (Request & { readonly id: number })
  /** The client has read items of this total length from a stream. */
  | { readonly type: 'consumed'; readonly id: number; readonly length: number }
  | { readonly type: 'cancel'; readonly id: number }

interface Welcome extends MemberStatus {
  readonly type: 'welcome'
  readonly cluster: string
  readonly electionTimeout: number
  /** How many commands the member has applied. */
  readonly commands: number
}

export type MemberMessage =
  | Welcome
  | { readonly type: 'refused'; readonly reason: string; readonly permanent: boolean }
  | ({ readonly type: 'status' } & MemberStatus)
  /** The response to `ping`. `commands` is the number of commands that the member has applied. */
  | { readonly type: 'alive'; readonly commands: number }
  | { readonly type: 'item' | 'result' | 'error'; readonly id: number }

/** A message's head, before its fields have been checked. */
export type Head = Readonly<Record<string, unknown>>
