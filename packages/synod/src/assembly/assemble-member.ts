import { simpleMembership, type Membership, type NodeId, type Ports, type StateMachine } from '../core/index.ts'
import { defaultMemberOptions, type MemberHooks, type MemberOptions, type MemberParts } from '../member/index.ts'
import type { Engine, EngineSettings, EngineTiming } from './engine.ts'

/** Which member of which cluster this is, and how it starts if its directory is empty. */
export interface MemberIdentity {
  /** 16 hexadecimal digits. */
  readonly cluster: string
  readonly self: NodeId
  /** For an initial member: the initial membership. */
  readonly membership?: Membership
  /** For a member that was added later: the addresses of the peers through which it joins, by ID. */
  readonly introducers?: Readonly<Record<NodeId, string>>
  /** For such a member, while it is joining: the current voters, as those peers have reported them. */
  readonly voters?: readonly NodeId[]
}

/** The options that are groups of limits. Each group is merged with its defaults field by field. */
type Limits = 'proposals' | 'changes' | 'snapshots'

/** `MemberOptions` with everything optional, including the individual limits within each group. */
type OptionOverrides = Partial<Omit<MemberOptions, Limits>> & {
  readonly [Group in Limits]?: Partial<MemberOptions[Group]>
}

/** A member's identity, the ID for its disk, and those of its options that differ from `defaultMemberOptions`. */
export type MemberSettings = MemberIdentity & Pick<MemberOptions, 'diskId'> & OptionOverrides

/**
 * What a member is assembled from. `Message` and `Durable` are the types of the engine's messages and journal records.
 * `Context` is the type through which the state machine responds to a request.
 */
export interface AssemblyParts<Message, Durable, Context> extends Pick<EngineSettings, 'signatures' | 'digests'> {
  /** The consensus protocol. A user-defined engine has only `codec` and `create`, so all other fields are optional. */
  readonly engine: Pick<Engine<Message, Durable>, 'codec' | 'create'> & Partial<Engine<Message, Durable>>
  readonly ports: Ports
  readonly machine: StateMachine<Context>
  readonly hooks?: MemberHooks<Context>
  readonly settings: MemberSettings
  /** Default: the member's election timeout, and a heartbeat interval of a tenth of it. */
  readonly timing?: EngineTiming
}

/**
 * Returns the timing for the option `fastFailover`: the maximum election timeout becomes 1.5 times the minimum, unless
 * one is given. This narrower range replaces a hung leader sooner, and is still wide enough to keep candidates apart.
 */
export function failoverTiming<Timing extends EngineTiming>(timing: Timing): Timing {
  return { electionTimeoutMax: 1.5 * timing.electionTimeoutMin, ...timing }
}

/**
 * Returns the argument of `Member`'s constructor, for production and simulation alike. It completes the settings with
 * the defaults, and derives the engine's settings from them.
 */
export function memberPartsOf<Message, Durable, Context>(
  parts: AssemblyParts<Message, Durable, Context>,
): MemberParts<Message, Durable, Context> {
  const { engine, ports, machine, settings, signatures, digests } = parts
  const options = withDefaults(settings, engine.proposalPause)

  const { cluster, electionTimeout, fastFailover = false } = options
  const baseTiming = parts.timing ?? { electionTimeoutMin: electionTimeout, heartbeatInterval: electionTimeout / 10 }
  const timing = fastFailover ? failoverTiming(baseTiming) : baseTiming
  const snapshotEntries = options.snapshots.entries

  return {
    ports,
    machine,
    options,
    hooks: parts.hooks,
    codec: engine.codec,
    engine: (env) =>
      engine.create(env, {
        cluster,
        timing,
        fastFailover,
        snapshotEntries,
        voters: settings.voters,
        signatures,
        digests,
      }),
    ...(digests !== undefined && { digests }),
  }
}

/**
 * Fills in the options that `settings` leaves out from `defaultMemberOptions`. There is one exception: an engine may
 * have its own default, `enginePause`, for how long a member waits before it proposes a declined command again.
 */
function withDefaults(settings: MemberSettings, enginePause: number | undefined): MemberOptions {
  // A member that was added later has no initial membership, and starts with an empty one.
  const defaults = { ...defaultMemberOptions, membership: simpleMembership([]) }
  const defaultProposals = { ...defaults.proposals, pause: enginePause ?? defaults.proposals.pause }

  return {
    ...defaults,
    ...settings,
    // `settings` may have only a part of a group, so each group is merged separately.
    proposals: { ...defaultProposals, ...settings.proposals },
    changes: { ...defaults.changes, ...settings.changes },
    snapshots: { ...defaults.snapshots, ...settings.snapshots },
  }
}
