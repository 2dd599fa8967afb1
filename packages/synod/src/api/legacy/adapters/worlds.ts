// A world is a simulated cluster, for tests. Internally, worlds are built from the current `Member` and `Raft`. A test
// that was written for an earlier release may use names that those classes no longer have, such as `member.standing`.
// So the package exports the subclasses below, which build their members from the adapters of `Member` and `Raft`.
// Those adapters have the former names too.

import type { NodeId } from '../../../core/index.ts'
import type { Durable as RaftDurable, Message as RaftMessage } from '../../../protocols/raft/index.ts'
import * as current from '../../../testing/member-world.ts'
import { raftParts, type RaftWorldOptions } from '../../../testing/raft-world.ts'
import type { TallyContext } from '../../../testing/tally-machine.ts'
import { TallyWorld } from '../../../testing/tally-world.ts'
import { Member, type MemberParts } from './member.ts'
import { Raft } from './raft.ts'
import { isInstance } from './instances.ts'

/** Describes the consensus engine of a world. `engine` may create an engine that was written for any release. */
export interface EngineParts<Message, Durable> extends Omit<current.EngineParts<Message, Durable>, 'engine'> {
  readonly engine: MemberParts<Message, Durable, unknown>['engine']
}

/** A simulated cluster of members with any engine. `Running` is the class of the members that `create` returns. */
export class MemberWorld<
  Message,
  Durable,
  Context,
  Running extends Member<Message, Durable, Context> = Member<Message, Durable, Context>,
> extends current.MemberWorld<Message, Durable, Context, Running> {
  /**
   * Makes `instanceof MemberWorld` true for every instance of the base class, `current.MemberWorld`. Some worlds, such
   * as `TallyCluster`, extend that class without extending this one. For a subclass such as `RaftWorld`, the usual test
   * applies.
   */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this, MemberWorld)
  }

  constructor(
    options: current.MemberWorldOptions<Message, Durable, Context>,
    parts: EngineParts<Message, Durable>,
    create = (given: MemberParts<Message, Durable, Context>): Running => new Member(given) as Running,
  ) {
    // The base class expects a current engine. The cast is safe, because the base class only passes `parts.engine` on
    // to `create`, and the `Member` adapter converts an old engine.
    super(options, parts as current.EngineParts<Message, Durable>, create)
  }
}

export type RaftMember<Context> = Member<RaftMessage, RaftDurable, Context>

/** A simulated cluster of production Raft members, with any state machine. */
export class RaftWorld<Context> extends MemberWorld<RaftMessage, RaftDurable, Context> {
  constructor(options: RaftWorldOptions<Context>) {
    super(options, raftParts(options.raft, Raft))
  }
}

/**
 * A simulated cluster of Raft members, by default a, b and c. They run `TallyMachine`, a small state machine for tests.
 */
export class TallyCluster extends TallyWorld<RaftMessage, RaftDurable, RaftMember<TallyContext>> {
  constructor(options: Partial<RaftWorldOptions<TallyContext>> = {}) {
    super(['a', 'b', 'c'], raftParts(options.raft, Raft), options, (parts) => new Member(parts))
  }

  /** Returns the node's member. Throws if it was killed or has never started. */
  present(id: NodeId): RaftMember<TallyContext> {
    return this.runningMember(id)
  }

  /** Runs until all members have the same tally. Returns false if they do not in time. */
  agree(): boolean {
    return this.runUntilAgreed()
  }
}
