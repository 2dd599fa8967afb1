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

/**
 * A member's identity, its `diskId`, and those of its options that differ from `defaultMemberOptions`. A group of
 * limits may also be given in part.
 */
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
  const options = withDefaults(settings, engine.proposalPause)

  const { cluster, electionTimeout, fastFailover = false } = options
  // An explicit `timing` replaces the one that follows from the election timeout. `fastFailover` only adds a maximum.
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
 * Completes the settings. A given setting always wins. The pause between proposals falls back to the engine's own, and
 * everything else to `defaultMemberOptions`.
 */
function withDefaults(settings: MemberSettings, enginePause: number | undefined): MemberOptions {
  // A member that was added later has no initial membership.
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
