import type { EngineName } from '../../assembly/names/index.ts'
import { readContact, type Condition } from '../../member/index.ts'
import { nameOf } from '../base/names.ts'
import type { ArchiveStatus } from '../archive/archiver.ts'
import type { Replica } from '../replica.ts'
import { upgradeStageOf, type UpgradeStage } from '../upgrade/level-support.ts'

/** A cluster as one member sees it. `synod replicate status --json` prints this, so fields may only be added. */
export interface ClusterStatus {
  /** The cluster's ID. */
  readonly cluster: string
  readonly engine: EngineName
  /** The name of the member that has responded. */
  readonly reportedBy: string
  /** Why that member is not ready. Null if it is. */
  readonly problem: string | null
  readonly leader: string | null
  /** How many more voters can fail before writes stop. If negative, this many are missing from a quorum. */
  readonly tolerance: number
  /** The version of the user's machine that the cluster runs. */
  readonly machineVersion: number
  /** What the log of a machine without commands holds, such as `pages`. Absent until the member has a state. */
  readonly replicates?: string
  /**
   * Set if a newer version of the machine is deployed on some or all members, but the cluster does not switch to it.
   */
  readonly blockedSwitch: {
    readonly version: number
    /** Whether that version's migration has failed. */
    readonly failed: boolean
    readonly reason: string
  } | null
  /** The upgrade of Synod itself. */
  readonly upgrade: {
    /** Whether the cluster has turned on the features of this release. */
    readonly finalized: boolean
    /** What keeps it from doing so. */
    readonly obstacle: string | null
    /** The cluster level, which says which features are on. */
    readonly level: number
    /** The level at which the cluster began. Absent if that was below level 3. */
    readonly initialLevel?: number
  }
  /** The numbers of timers. */
  readonly timers: {
    readonly pending: number
    /** Those whose command is missing from some member's code. */
    readonly waiting: number
    /** Those whose command has thrown an error. */
    readonly failed: number
  }
  /** Absent if the member has no option `archive`. */
  readonly archive?: ArchiveStatus
  readonly members: readonly {
    readonly name: string
    /** The address for peers, as `host:port`. */
    readonly address: string | null
    readonly clientAddress: string | null
    readonly votes: boolean
    /** Its health. */
    readonly condition: Condition
    /** The number of committed entries that it has not applied. Null if that is unknown. */
    readonly lag: number | null
    /** How far this member has got with the upgrade of Synod. */
    readonly upgrade: UpgradeStage
  }[]
}

/**
 * Responds to an administrator's `status` request, from what this member knows.
 *
 * The report names members by name, not by ID.
 */
export function clusterStatus(replica: Replica): ClusterStatus {
  const { member, machine, events, levelRaiser, versionSwitch, archiver, parts } = replica
  const { membership, leader } = member.status
  const { tolerance, members } = member.health.view()
  const blocked = versionSwitch.blockedSwitch
  const { pending, waiting, failed } = machine.state.system.timers
  const { level, founding } = machine.state
  const { withoutCommands } = parts.code.machine

  return {
    cluster: member.options.cluster,
    engine: parts.engine,
    reportedBy: parts.description.name,
    problem: events.problem ?? null,
    leader: leader === undefined ? null : nameOf(leader, member.status.membership),
    tolerance,
    machineVersion: machine.state.version,
    ...(withoutCommands !== undefined && machine.state.isSupported && { replicates: withoutCommands.replicates }),
    blockedSwitch:
      blocked === undefined
        ? null
        : { version: blocked.version, failed: blocked.type === 'migration-failed', reason: blocked.reason },
    upgrade: {
      finalized: levelRaiser.isFinished,
      obstacle: levelRaiser.obstacle ?? null,
      level,
      ...(founding !== undefined && { initialLevel: founding.level }),
    },
    timers: {
      pending: pending.size,
      waiting: waiting.size,
      failed: failed.size,
    },
    ...(archiver !== undefined && { archive: archiver.status }),
    members: members.map(({ id, condition, lag }) => {
      // A contact is the metadata that a member has published.
      const { peerUrls, clientUrls } = readContact(membership.contacts[id])
      return {
        name: nameOf(id, membership),
        address: firstAddress(peerUrls),
        clientAddress: firstAddress(clientUrls),
        votes: membership.voters.includes(id),
        condition,
        lag: lag ?? null,
        upgrade: upgradeStageOf(membership, id),
      }
    }),
  }
}

/** Returns the first URL as `host:port`, or null if there is none. */
function firstAddress([url]: readonly string[]): string | null {
  return url?.replace(/^https?:\/\//, '') ?? null
}
