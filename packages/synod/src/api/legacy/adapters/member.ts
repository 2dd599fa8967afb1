// Earlier releases exported `Member` with all of its fields and methods, including internal ones. Many have since been
// renamed, or have moved into a part of the member such as `membership` or `disk`. Programs that use the "released"
// names, those of any earlier release, must keep working. So the package exports the subclass in this file in place of
// the current class.
//
// The subclass does three things:
//
// 1. Its constructor converts an engine and ports that were written for an earlier release.
// 2. Its getters and methods forward each released name to the place that now has the job. Some things were renamed
//    twice, and have two getters: `member.circle` became `member.peerSet`, and then `member.membership.peerSet`.
// 3. `addReleasedFields` adds released names to the member's parts, which the base class has created without them.

import { overlay } from '../../../core/overlay.ts'
import { MemberWithLeases } from '../../../assembly/index.ts'
import { present } from '../../../core/index.ts'
import type {
  DiskError,
  Index,
  EngineStatus,
  Links,
  Membership,
  Milliseconds,
  NodeId,
  Ports,
  Rejected,
  SnapshotId,
  TakesSnapshots,
} from '../../../core/index.ts'
import * as current from '../../../member/index.ts'
import type { DeferredMessages } from '../../../member/deferred-messages.ts'
import type { Directory } from '../../../member/disk/directory.ts'
import type { DiskSpace } from '../../../member/disk/disk-space.ts'
import type { SyncWatch } from '../../../member/disk/sync-watch.ts'
import type { Effects, Output } from '../../../member/effects.ts'
import type { ApplyLoop } from '../../../member/apply-loop.ts'
import type { ApplyTime } from '../../../member/apply-time.ts'
import type { PeerMessage } from '../../../member/peer-messages.ts'
import type { KnownDisks } from '../../../member/membership/known-disks.ts'
import type { MembershipChanges } from '../../../member/membership/membership-changes.ts'
import type { PeerSet } from '../../../member/membership/peer-set.ts'
import type { Removal } from '../../../member/membership/removal.ts'
import type { SelfDescription } from '../../../member/membership/self-description.ts'
import type { LogCompaction } from '../../../member/snapshots/log-compaction.ts'
import { currentEngine, standingOf, type GivenEngine, type LogEngine, type Standing } from './engine.ts'
import { formerNames, type WithFormerNames } from './former-names.ts'
import type { Journal } from './journal.ts'
import { trustPolicyOf, type TrustPolicy } from './trust-policy.ts'
import { isInstance } from './instances.ts'

/**
 * The parts of a member that had other names in the first release. Each key is the part's name in that release, and
 * each value maps the former names of its fields and methods to the present ones. For example, `member.circle.look()`
 * is now `member.membership.peerSet.refresh()`.
 */
const renamed = {
  news: { due: 'sendDue' },
  acquaintances: {
    adopt: 'restore',
    known: 'checkDisk',
    contradicted: 'forgetMismatches',
    removed: 'membersRemoved',
    welcomed: 'handshakeAccepted',
  },
  circle: { hears: 'acceptsMessagesFrom', look: 'refresh', met: 'peerWelcomed', farewell: 'dropRemovedPeers' },
  departure: { leave: 'halt' },
  publication: { say: 'set', consider: 'publishIfNew', insist: 'retry' },
  room: {
    here: 'hasSpaceHere',
    unquestioned: 'noneReportedFull',
    changed: 'journalChanged',
    isFull: 'peerIsFull',
    forWrites: 'allowsWrites',
    mayTell: 'shouldReport',
  },
  syncs: { took: 'onDuration', underWay: 'begin', isSlow: 'handleTimeout' },
  upkeep: { begin: 'snapshotBegan', opened: 'removeSuperseded', taken: 'snapshotTaken', relyOn: 'deleteSuperseded' },
} as const
type Renamed = typeof renamed

/** For each part, a function that adds the former names to that part in place, and returns the part. */
const addAliases = {
  counters: formerNames({ led: 'leaderChanged' }),
  journal: formerNames({ holder: 'dependencies' }),
  news: formerNames(renamed.news),
  acquaintances: formerNames(renamed.acquaintances),
  circle: formerNames(renamed.circle),
  departure: formerNames(renamed.departure),
  publication: formerNames(renamed.publication),
  room: formerNames(renamed.room),
  syncs: formerNames(renamed.syncs),
  upkeep: formerNames(renamed.upkeep),
}

/** What a member is built from. `engine` may create an engine that was written for any release. */
export interface MemberParts<Message, Durable, Context> extends Omit<
  current.MemberParts<Message, Durable, Context>,
  'engine'
> {
  readonly engine: (
    env: current.EngineEnvironment<Message, Durable> & TakesSnapshots,
  ) => GivenEngine<unknown, Message, Durable>
}

export interface Replica<Context> extends current.Replica<Context> {
  /** @deprecated Use `status`. */
  readonly standing: Standing
  /** @deprecated Use `isRemoved`. */
  readonly departing: boolean
}

export class MemberCounters extends current.MemberCounters {
  // Synod's own code creates instances of the base class. This makes them pass `instanceof MemberCounters` too.
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this, MemberCounters)
  }

  /** @deprecated Use `leaderChanged`. */
  led(status: Pick<Standing, 'leader'>): void {
    this.leaderChanged(status)
  }
}

/**
 * Converts ports that were written for the first release. Their network (`links`) has a method `estrange`, which is now
 * named `requireHandshake`. Links that have neither method fail only when a handshake is required.
 */
function currentPorts(ports: Ports): Ports {
  const { links } = ports
  if (links.requireHandshake !== undefined) return ports

  const requireHandshake: Links['requireHandshake'] = (peer) => {
    const estrange = present(links.estrange?.bind(links), 'links can require a handshake')
    return estrange(peer)
  }
  return overlay(ports, { links: overlay(links, { requireHandshake }) })
}

/** The part that watches disk syncs, with the released callback that receives the duration of each sync. */
type TimedSyncWatch = SyncWatch & { onDuration: ((time: Milliseconds) => void) | undefined }

/**
 * The released fields of the apply loop, which applies committed entries to the state machine. A long command is one
 * that is applied in several steps, and an installation replaces the state with a snapshot.
 */
interface ApplyLoopFields {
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
interface PeerSpace {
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

export class Member<Message, Durable, Context> extends MemberWithLeases<Message, Durable, Context> {
  // Synod's own code creates instances of the base class. This makes them pass `instanceof Member` too.
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this, Member)
  }

  // `declare` creates no field. These lines only add the released names to the types.

  declare readonly engine: current.Member<Message, Durable, Context>['engine'] &
    LogEngine<unknown, Message, Durable> &
    Pick<Replica<Context>, 'standing'>
  declare readonly disk: current.Member<Message, Durable, Context>['disk'] & { readonly space: PeerSpace }
  declare readonly counters: MemberCounters
  declare readonly reads: current.Member<Message, Durable, Context>['reads'] & {
    timings: current.ReadTimings | undefined
  }
  declare readonly applyLoop: ApplyLoop<Context> & ApplyLoopFields
  /** @deprecated Internal, with no public replacement. */
  declare readonly syncWatch: TimedSyncWatch
  declare readonly journal: Journal<Durable>
  /** @deprecated Use `engine.faultModel`. */
  declare readonly trust: TrustPolicy

  constructor(parts: MemberParts<Message, Durable, Context>) {
    super(
      overlay(parts, {
        // The current member reports timings through hooks. Earlier programs get them from `syncWatch.onDuration` and
        // `reads.timings`, so the default hooks pass them on. A hook of the caller replaces the default.
        hooks: {
          synced: (time: Milliseconds) => this.syncWatch.onDuration?.(time),
          served: (timings: current.ReadTimings) => void (this.reads.timings = timings),
          ...parts.hooks,
        },
        ports: currentPorts(parts.ports),
        engine: (env: Parameters<typeof parts.engine>[0]) => currentEngine(parts.engine(env)),
      }),
    )
    addReleasedFields(this)
  }

  /** @deprecated Internal, with no public replacement. */
  get effects(): Effects<Message, Durable> {
    return this.core.effects
  }

  /** @deprecated Internal, with no public replacement. */
  get deferredMessages(): DeferredMessages<Message> {
    return this.core.deferredMessages
  }

  /** @deprecated Internal, with no public replacement. */
  transmit(to: NodeId, message: PeerMessage<Message>): boolean {
    return this.core.transmit(to, message)
  }

  /** @deprecated Internal, with no public replacement. */
  diskFailed(error: DiskError): void {
    this.core.diskFailed(error)
  }

  /** @deprecated Use `phase`. */
  protected get isStopping(): boolean {
    const { type } = this.state.lifecycle
    return type === 'stopping' || type === 'cancelled'
  }

  /** @deprecated Internal, with no public replacement. */
  protected refuseChange(answer: current.ChangeAnswer, refused: Rejected): void {
    this.requests.rejectLater(() => answer(refused))
  }

  /** @deprecated Use `membership.changes`. */
  get changes(): MembershipChanges {
    return this.membership.changes
  }

  /** @deprecated Use `membership.knownDisks`. */
  get knownDisks(): KnownDisks {
    return this.membership.knownDisks
  }

  /** @deprecated Use `membership.peerSet`. */
  get peerSet(): PeerSet {
    return this.membership.peerSet
  }

  /** @deprecated Use `membership.removal`. */
  get removal(): Removal {
    return this.membership.removal
  }

  /** @deprecated Use `membership.selfDescription`. */
  get selfDescription(): SelfDescription {
    return this.membership.selfDescription
  }

  /** @deprecated Use `disk.directory`. */
  get directory(): Directory {
    return this.disk.directory
  }

  /** @deprecated Use `disk.space`. */
  get diskSpace(): DiskSpace & PeerSpace {
    return this.disk.space
  }

  /** @deprecated Use `snapshots.compaction`. */
  get logCompaction(): LogCompaction {
    return this.snapshots.compaction
  }

  /** @deprecated Internal, with no public replacement. */
  get snapshotInstallation(): ApplyLoopFields['installation'] {
    return this.applyLoop.installation
  }

  /** @deprecated Internal, with no public replacement. */
  get longCommand(): ApplyLoopFields['longCommand'] {
    return this.applyLoop.longCommand
  }

  /** @deprecated Use `applyLoop.proceed`. */
  proceed(): void {
    this.applyLoop.proceed()
  }

  /** @deprecated Use `applyLoop.installed`. */
  installed(snapshot: SnapshotId, delayed: readonly Output[]): void {
    this.applyLoop.installed(snapshot)
    this.applyLoop.accept(delayed)
  }

  /** @deprecated Use `snapshots.fetched`. */
  fetched(snapshot: SnapshotId): void {
    this.snapshots.fetched(snapshot)
  }

  /** @deprecated Use `status`. */
  get standing(): Standing {
    return standingOf(this.status)
  }

  /** @deprecated Use `isRemoved`. */
  get departing(): boolean {
    return this.isRemoved
  }

  /** @deprecated Use `counters`. */
  get tally(): MemberCounters {
    return this.counters
  }

  // The parts under their names of the first release. Each getter also adds the aliases that `renamed` lists.

  /** @deprecated Use `deferredMessages`. */
  get news(): WithFormerNames<DeferredMessages<Message>, Renamed['news']> {
    return addAliases.news(this.deferredMessages)
  }

  /** @deprecated Use `membership.knownDisks`. */
  get acquaintances(): WithFormerNames<KnownDisks, Renamed['acquaintances']> {
    return addAliases.acquaintances(this.knownDisks)
  }

  /** @deprecated Use `membership.peerSet`. */
  get circle(): WithFormerNames<PeerSet, Renamed['circle']> {
    return addAliases.circle(this.peerSet)
  }

  /** @deprecated Use `membership.removal`. */
  get departure(): WithFormerNames<Removal, Renamed['departure']> {
    return addAliases.departure(this.removal)
  }

  /** @deprecated Use `membership.selfDescription`. */
  get publication(): WithFormerNames<SelfDescription, Renamed['publication']> {
    return addAliases.publication(this.selfDescription)
  }

  /** @deprecated Use `disk.space`. */
  get room(): WithFormerNames<DiskSpace & PeerSpace, Renamed['room']> {
    return addAliases.room(this.diskSpace)
  }

  /** @deprecated Use `syncWatch`. */
  get syncs(): WithFormerNames<TimedSyncWatch, Renamed['syncs']> {
    return addAliases.syncs(this.syncWatch)
  }

  /** @deprecated Use `snapshots.compaction`. */
  get upkeep(): WithFormerNames<LogCompaction, Renamed['upkeep']> {
    return addAliases.upkeep(this.logCompaction)
  }

  /** @deprecated Use `hasSpace`. */
  hasRoom(): boolean {
    return this.hasSpace()
  }

  /** @deprecated Use `afterEngineCall`. */
  settled(): void {
    this.afterEngineCall()
  }
}

/** Adds the released names that a subclass cannot provide, because they belong to the member's parts. */
function addReleasedFields<Message, Durable, Context>(member: current.Member<Message, Durable, Context>): void {
  copyWithGetters(peerSpace(member.health), member.disk.space)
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

/** Turns a member that Synod's own code has created from the base class into an instance of `Member`, in place. */
export function releasedMember<Message, Durable, Context>(
  member: MemberWithLeases<Message, Durable, Context>,
): Member<Message, Durable, Context> {
  addReleasedFields(member)
  return Object.setPrototypeOf(member, Member.prototype) as Member<Message, Durable, Context>
}
