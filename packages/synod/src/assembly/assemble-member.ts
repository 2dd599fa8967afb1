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
  /** For a member that was added later: the contacts of the other members when it joined. */
  readonly introducers?: Readonly<Record<NodeId, string>>
  /** Set only while it joins: the current voters. */
  readonly voters?: readonly NodeId[]
}

/** The options that are groups of limits. Each group is merged with its defaults field by field. */
type Limits = 'proposals' | 'changes' | 'snapshots'

/** A member's identity, and those of its options that differ from `defaultMemberOptions`. */
export type MemberSettings = MemberIdentity &
  Pick<MemberOptions, 'diskId'> &
  Partial<Omit<MemberOptions, Limits>> & { readonly [Group in Limits]?: Partial<MemberOptions[Group]> }

export interface AssemblyParts<Message, Durable, Context> extends Pick<EngineSettings, 'signatures' | 'digests'> {
  /** A user-defined engine has only a codec and a constructor. */
  readonly engine: Pick<Engine<Message, Durable>, 'codec' | 'create'> & Partial<Engine<Message, Durable>>
  readonly ports: Ports
  readonly machine: StateMachine<Context>
  readonly hooks?: MemberHooks<Context>
  readonly settings: MemberSettings
  /** Default: the member's election timeout, and a heartbeat interval of a tenth of it. */
  readonly timing?: EngineTiming
}

/**
 * Sets the maximum election timeout to 1.5 times the minimum, unless it is given. That spread is still ample to keep
 * candidates apart, and replaces a hung leader sooner.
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
  const { proposals, changes, snapshots } = defaultMemberOptions
  const options: MemberOptions = {
    ...defaultMemberOptions,
    membership: simpleMembership([]),
    ...settings,
    proposals: { ...proposals, pause: engine.proposalPause ?? proposals.pause, ...settings.proposals },
    changes: { ...changes, ...settings.changes },
    snapshots: { ...snapshots, ...settings.snapshots },
  }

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
