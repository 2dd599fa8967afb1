import { memberPartsOf } from '../assembly/index.ts'
import { simpleMembership, type Codec, type Digests, type NodeId, type StateMachine } from '../core/index.ts'
import { defaultMemberOptions, Member, type MemberOptions, type MemberParts } from '../member/index.ts'
import { World, type WorldOptions } from '../simulator/index.ts'

/** Options for `MemberWorld`. */
export interface MemberWorldOptions<Message, Durable, Context> extends Omit<
  WorldOptions<Member<Message, Durable, Context>>,
  'member'
> {
  /** Creates a member's state machine. It is called at each start. */
  readonly machine: (id: NodeId) => StateMachine<Context>
  /** Overrides the member settings, which by default have small limits so that short runs take snapshots. */
  readonly options?: Partial<MemberOptions>
}

/** Members accept only peers with their own cluster ID. Any fixed ID will do. */
const simulatedClusterId = '00000000000000c1'

/** The consensus engine of a `MemberWorld`, with its codec. */
export interface EngineParts<Message, Durable> {
  readonly codec: Codec<Message, Durable>
  readonly engine: MemberParts<Message, Durable, unknown>['engine']
  readonly digests?: Digests
}

/**
 * Small limits, so that even a short run fills several files (segments) of the journal, takes snapshots, and removes
 * old files. Times are in milliseconds. `MemberOptions` describes each setting.
 */
export const smallMemberOptions: Partial<MemberOptions> = {
  segmentBytes: 16 * 1024,
  electionTimeout: 150,
  snapshots: {
    ...defaultMemberOptions.snapshots,
    entries: 40,
    bytes: 64 * 1024,
    keepEntries: 10,
    keepBytes: 16 * 1024,
    chunkBytes: 512,
    retry: 50,
  },
  retry: 30,
}

/** Limits so small that forty writes are enough to create, replace and remove segments and snapshots. */
export const tinyMemberOptions: Partial<MemberOptions> = {
  segmentBytes: 4096,
  snapshots: {
    ...defaultMemberOptions.snapshots,
    ...smallMemberOptions.snapshots,
    entries: 10,
    keepEntries: 3,
    keepBytes: 1024,
  },
}

/**
 * A simulated cluster of production members, with any engine and any state machine. The base class simulates the
 * hosts, links and disks. This class tells it how to build the member that runs on each host.
 */
export class MemberWorld<
  Message,
  Durable,
  Context,
  Running extends Member<Message, Durable, Context> = Member<Message, Durable, Context>,
> extends World<Running> {
  /** Pass `create` to run a subclass of `Member`. */
  constructor(
    options: MemberWorldOptions<Message, Durable, Context>,
    parts: EngineParts<Message, Durable>,
    create = (given: MemberParts<Message, Durable, Context>): Running => new Member(given) as Running,
  ) {
    const { nodes } = options

    // The initial nodes know the membership from the start.
    const initialNodeSettings = { membership: simpleMembership(nodes) }
    // A node that is added later knows no membership, and joins by contacting its `introducers`, the initial nodes.
    // Their addresses are empty, because the simulated network needs none.
    const addedNodeSettings = {
      membership: simpleMembership([]),
      introducers: Object.fromEntries(nodes.map((id) => [id, ''])),
    }

    super({
      ...options,
      // Called at each start of a node. `ports` are the node's simulated disk, network and clock.
      member: (self, ports, diskId) => {
        const identity = { self, diskId, ...(nodes.includes(self) ? initialNodeSettings : addedNodeSettings) }
        const memberParts = memberPartsOf({
          engine: { codec: parts.codec, create: (env) => parts.engine(env) },
          digests: parts.digests,
          ports,
          machine: options.machine(self),
          settings: { ...smallMemberOptions, cluster: simulatedClusterId, ...options.options, ...identity },
        })
        return create(memberParts)
      },
    })
  }

  /** Returns the node's member, or undefined if it was killed or has never started. */
  member(id: NodeId): Running | undefined {
    return this.node(id).member
  }

  /** Returns a running member that believes that it leads, or undefined if there is none. */
  leader(): NodeId | undefined {
    for (const [id, node] of this.nodes) {
      const status = node.halted === undefined ? this.member(id)?.status : undefined
      if (status?.leading === true) return id
    }
    return undefined
  }
}
