import type { EngineName } from '../../assembly/names/index.ts'
import { readContact, type Condition } from '../../member/index.ts'
import { nameIn } from '../names.ts'
import type { Replica } from '../replica.ts'
import { upgradeStageOf, type UpgradeStage } from '../upgrade/level-support.ts'

/** A cluster as one member sees it. `synod replicate status --json` prints this, so fields may only be added. */
export interface ClusterStatus {
  readonly cluster: string
  readonly engine: EngineName
  readonly reportedBy: string
  /** Why that member is not ready. */
  readonly problem: string | null
  readonly leader: string | null
  readonly tolerance: number
  readonly machineVersion: number
  /** Why the cluster does not switch to a newer version that is deployed on some or all members. */
  readonly blockedSwitch: { readonly version: number; readonly failed: boolean; readonly reason: string } | null
  /** Members of 0.1.0 report no `level`. */
  readonly upgrade: { readonly finalized: boolean; readonly obstacle: string | null; readonly level?: number }
  /** Members of 0.1.0 do not report this. */
  readonly timers?: {
    readonly pending: number
    readonly waiting: number
    readonly failed: number
    readonly keepsFailed: boolean
  }
  readonly members: readonly {
    readonly name: string
    readonly address: string | null
    readonly clientAddress: string | null
    readonly votes: boolean
    readonly condition: Condition
    readonly lag: number | null
    readonly upgrade: UpgradeStage
  }[]
}

/** Responds to an administrator's `status` request, from what this member knows. */
export function clusterStatus({ member, machine, events, levelRaiser, versionSwitch, parts }: Replica): ClusterStatus {
  const { membership, leader } = member.status
  const { tolerance, members } = member.health.view()
  const blocked = versionSwitch.blockedSwitch
  const { pending, waiting, failed } = machine.state.system.timers

  return {
    cluster: member.options.cluster,
    engine: parts.engine,
    reportedBy: nameIn(member.options.self),
    problem: events.problem ?? null,
    leader: leader === undefined ? null : nameIn(leader),
    tolerance,
    machineVersion: machine.state.version,
    blockedSwitch:
      blocked === undefined
        ? null
        : { version: blocked.version, failed: blocked.type === 'migration-failed', reason: blocked.reason },
    upgrade: { finalized: levelRaiser.isFinished, obstacle: levelRaiser.obstacle ?? null, level: machine.state.level },
    timers: {
      pending: pending.size,
      waiting: waiting.size,
      failed: failed.size,
      keepsFailed: machine.state.rules.keptTimers,
    },
    members: members.map(({ id, condition, lag }) => {
      const { peerUrls, clientUrls } = readContact(membership.contacts[id])
      return {
        name: nameIn(id),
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

function firstAddress([url]: readonly string[]): string | null {
  return url?.replace(/^https?:\/\//, '') ?? null
}
