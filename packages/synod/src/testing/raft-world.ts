import type { Member } from '../member/index.ts'
import {
  defaultRaftOptions,
  Raft,
  raftCodec,
  type RaftOptions,
  type Durable,
  type Message,
} from '../protocols/raft/index.ts'
import { MemberWorld, type EngineParts, type MemberWorldOptions } from './member-world.ts'

/** The options of a simulated cluster whose members run Raft. */
export interface RaftWorldOptions<Context> extends MemberWorldOptions<Message, Durable, Context> {
  /** Overrides the Raft options. The default election timeout here is 150 ms, with heartbeats every 15 ms. */
  readonly raft?: Partial<RaftOptions>
}

export type RaftMember<Context> = Member<Message, Durable, Context>

/** Short timeouts, so that simulated clusters elect a leader quickly. */
export const fastRaftOptions: Partial<RaftOptions> = {
  electionTimeoutMin: 150,
  heartbeatInterval: 15,
  // Simulated members keep their log in small files. This limit ensures that the entries of a message fit into one.
  maxMessageBytes: 4096,
}

/** Returns the Raft engine and codec for a `MemberWorld`. */
export function raftParts(options: Partial<RaftOptions> = {}): EngineParts<Message, Durable> {
  return {
    codec: raftCodec,
    engine: (env) => new Raft(env, { ...defaultRaftOptions, ...fastRaftOptions, ...options }),
  }
}

/** A simulated cluster of production Raft members, with any state machine. */
export class RaftWorld<Context> extends MemberWorld<Message, Durable, Context> {
  constructor(options: RaftWorldOptions<Context>) {
    super(options, raftParts(options.raft))
  }
}
