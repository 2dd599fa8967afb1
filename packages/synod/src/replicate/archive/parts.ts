import type { Checksum, Disk, Logger } from '../../core/index.ts'
import type { ReplicatedMachine } from '../../machine/index.ts'
import type { Comparison } from '../agreement/comparison.ts'
import type { ClusterClock } from '../base/cluster-clock.ts'
import type { LocalMember } from '../base/local-member.ts'
import type { MemberHost } from '../base/member-host.ts'
import type { Signals } from '../base/signals.ts'
import type { ReplicaState } from '../base/states.ts'
import type { LibraryWatch } from '../upgrade/library-watch.ts'
import type { Places } from './places.ts'
import type { ArchiveStore } from './stores/store.ts'

/** What a process or a simulation supplies for the option `archive`. */
export interface ArchiveSettings {
  readonly store: ArchiveStore
  readonly keepMs: number
  /** Names where the member runs, as part of a key. It survives a restart of the process, and differs for any copy. */
  readonly place: string
  /** Whether the data directory has room for a copy of the state, given how much is copied. A simulation omits it. */
  readonly hasRoomForCopy?: (copiedBytes: number) => boolean
  /** Keeps the process alive until the returned function is called, which the host's timers do not. */
  readonly holdProcess?: () => () => void
  /** Replaces the limits on memory with lower ones, which a simulation can reach. */
  readonly limits?: ArchiveLimits
}

/** All are in bytes. */
export interface ArchiveLimits {
  /** The entries that a leader keeps for a slow store. Beyond that, the archive gets a gap. */
  readonly leaderMemory: number
  /** The entries that a follower keeps in case it becomes the leader. */
  readonly followerMemory: number
  /** A segment ends with the entry that reaches this size. */
  readonly segment: number
}

export const defaultLimits: ArchiveLimits = {
  leaderMemory: 64 * 2 ** 20,
  followerMemory: 16 * 2 ** 20,
  segment: 4 * 2 ** 20,
}

/** The parts of the replica that the uploader uses. */
export interface ArchiveParts extends ArchiveSettings {
  readonly limits: ArchiveLimits
  /** The cluster's ID. */
  readonly cluster: string
  readonly member: LocalMember
  readonly places: Places
  readonly machine: Pick<ReplicatedMachine, 'state' | 'snapshot'>
  readonly comparison: Pick<Comparison, 'isPendingFor'>
  readonly clock: Pick<ClusterClock, 'estimate' | 'checkedNow'>
  readonly libraryWatch: Pick<LibraryWatch, 'lastChange'>
  readonly host: Pick<MemberHost, 'now' | 'startTimer' | 'seed' | 'runtime'>
  readonly disk: Disk
  readonly checksum: Checksum
  readonly state: ReplicaState
  readonly signals: Signals
  readonly log: Logger
}
