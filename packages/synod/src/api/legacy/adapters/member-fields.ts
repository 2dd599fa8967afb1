import type { EngineStatus, Index, Membership, Milliseconds, NodeId } from '../../../core/index.ts'
import type * as current from '../../../member/index.ts'
import type { SyncWatch } from '../../../member/disk/sync-watch.ts'
import type { ApplyTime } from '../../../member/base/apply-time.ts'
import { addAliases } from './member-aliases.ts'
import { trustPolicyOf } from './trust-policy.ts'

// Earlier releases exported a member's internal parts, such as its apply loop. Some of their fields and methods have
// since moved elsewhere. This file adds these "released" names to the parts again, and forwards each to the place that
// now has the job. The exported subclass of `Member` cannot declare them, because its base class creates the parts.

/** The part that watches disk syncs, with the released callback that receives the duration of each sync. */
export type TimedSyncWatch = SyncWatch & { onDuration: ((time: Milliseconds) => void) | undefined }

/**
 * The released fields of the apply loop, which applies committed entries to the state machine. A long command is one
 * that is applied in several steps, and an installation replaces the state with a snapshot.
 */
export interface ApplyLoopFields {
  readonly applied: Index
  readonly time: ApplyTime
  readonly longCommand: { readonly underWay: boolean; readonly isUnfinished: boolean }
  readonly installation: { readonly underWay: boolean }
  readonly isInLongCommand: boolean
  readonly isInstalling: boolean
  readonly isBetweenEntries: boolean
  run(): void
}

/**
 * Derives the released fields from the member's current state. `state.allows` says what the apply loop permits at this
 * moment. A graceful stop must wait while a long command is under way, reads must wait while a command is partly
 * applied, and the state can be saved only between two entries.
 */
function applyLoopFields(core: current.Member<unknown, unknown, unknown>['core']): ApplyLoopFields {
  const { state, applyTime, afterEngineCall } = core

  return {
    time: applyTime,
    run: afterEngineCall,
    longCommand: {
      get underWay() {
        return !state.allows.stopping
      },
      get isUnfinished() {
        return !state.allows.reads
      },
    },
    installation: {
      get underWay() {
        return state.stage.type === 'installing'
      },
    },
    get applied() {
      return state.applied
    },
    get isInLongCommand() {
      return this.longCommand.underWay
    },
    get isInstalling() {
      return this.installation.underWay
    },
    get isBetweenEntries() {
      return state.allows.saving
    },
  }
}

/** The released members of `DiskSpace` that concern the peers' disks. The member's `health` now has this job. */
export interface PeerSpace {
  readonly noneReportedFull: boolean
  peerIsFull(peer: NodeId, now: Milliseconds): void
  isPeerFull(peer: NodeId, now: Milliseconds): boolean
  allowsWrites(status: EngineStatus, self: NodeId, now: Milliseconds): boolean
  hasQuorumWithSpace(membership: Membership, now: Milliseconds, without?: NodeId): boolean
}

/** Forwards to `health`, which needs neither the time nor the status that the released methods were given. */
function peerSpace(health: current.Member<unknown, unknown, never>['health']): PeerSpace {
  return {
    get noneReportedFull() {
      return health.hasSpace && !health.peers.isAnyFull
    },
    peerIsFull: (peer) => health.peers.reportedFull(peer),
    isPeerFull: (peer) => health.peers.isFull(peer),
    allowsWrites: () => health.hasSpace,
    hasQuorumWithSpace: (membership, _now, without) => health.hasQuorumWithSpace(membership, without),
  }
}

/** Adds the released names to the member's parts in place, and the fields `syncWatch` and `trust` to the member. */
export function addReleasedFields<Message, Durable, Context>(member: current.Member<Message, Durable, Context>): void {
  copyWithGetters(peerSpace(member.health), member.disk.space)

  // These two parts need only the former names of their own fields and methods.
  addAliases.counters(member.counters)
  addAliases.journal(member.journal)

  const syncWatch = Object.assign(member.disk.syncWatch, { onDuration: undefined })
  copyWithGetters(applyLoopFields(member.core), member.applyLoop)
  Object.assign(member, { syncWatch, trust: trustPolicyOf(member.core) })
}

/** Copies all properties. Unlike with `Object.assign`, a getter stays a getter, and so follows later changes. */
function copyWithGetters(from: object, to: object): void {
  Object.defineProperties(to, Object.getOwnPropertyDescriptors(from))
}
