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

// `Member` as the package exports it: the current class, with the fields and methods of earlier releases. Each old name
// forwards to the part of the member that now has the job. The constructor also accepts an engine and ports that were
// written for an earlier release.

/** For each part of a member, the names that its fields and methods had in the first release. */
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

const alias = {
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
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this, MemberCounters)
  }

  /** @deprecated Use `leaderChanged`. */
  led(status: Pick<Standing, 'leader'>): void {
    this.leaderChanged(status)
  }
}

/** Links that were written for the first release have `estrange` in place of `requireHandshake`. */
function currentPorts(ports: Ports): Ports {
  const { links } = ports
  if (links.requireHandshake !== undefined) return ports
  const requireHandshake: Links['requireHandshake'] = (peer) =>
    present(links.estrange?.bind(links), 'links can require a handshake')(peer)
  return overlay(ports, { links: overlay(links, { requireHandshake }) })
}

type TimedSyncWatch = SyncWatch & { onDuration: ((time: Milliseconds) => void) | undefined }

/** The fields in which the apply loop kept its state. */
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

function applyLoopFields({
  state,
  applyTime,
  afterEngineCall,
}: current.Member<unknown, unknown, unknown>['core']): ApplyLoopFields {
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

/** What `DiskSpace` knew about the peers' disks. */
interface PeerSpace {
  readonly noneReportedFull: boolean
  peerIsFull(peer: NodeId, now: Milliseconds): void
  isPeerFull(peer: NodeId, now: Milliseconds): boolean
  allowsWrites(status: EngineStatus, self: NodeId, now: Milliseconds): boolean
  hasQuorumWithSpace(membership: Membership, now: Milliseconds, without?: NodeId): boolean
}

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
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this, Member)
  }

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

  /** @deprecated Use `deferredMessages`. */
  get news(): WithFormerNames<DeferredMessages<Message>, Renamed['news']> {
    return alias.news(this.deferredMessages)
  }

  /** @deprecated Use `membership.knownDisks`. */
  get acquaintances(): WithFormerNames<KnownDisks, Renamed['acquaintances']> {
    return alias.acquaintances(this.knownDisks)
  }

  /** @deprecated Use `membership.peerSet`. */
  get circle(): WithFormerNames<PeerSet, Renamed['circle']> {
    return alias.circle(this.peerSet)
  }

  /** @deprecated Use `membership.removal`. */
  get departure(): WithFormerNames<Removal, Renamed['departure']> {
    return alias.departure(this.removal)
  }

  /** @deprecated Use `membership.selfDescription`. */
  get publication(): WithFormerNames<SelfDescription, Renamed['publication']> {
    return alias.publication(this.selfDescription)
  }

  /** @deprecated Use `disk.space`. */
  get room(): WithFormerNames<DiskSpace & PeerSpace, Renamed['room']> {
    return alias.room(this.diskSpace)
  }

  /** @deprecated Use `syncWatch`. */
  get syncs(): WithFormerNames<TimedSyncWatch, Renamed['syncs']> {
    return alias.syncs(this.syncWatch)
  }

  /** @deprecated Use `snapshots.compaction`. */
  get upkeep(): WithFormerNames<LogCompaction, Renamed['upkeep']> {
    return alias.upkeep(this.logCompaction)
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

function addReleasedFields<Message, Durable, Context>(member: current.Member<Message, Durable, Context>): void {
  Object.defineProperties(member.disk.space, Object.getOwnPropertyDescriptors(peerSpace(member.health)))
  alias.counters(member.counters)
  alias.journal(member.journal)
  const syncWatch = Object.assign(member.disk.syncWatch, { onDuration: undefined })
  Object.defineProperties(member.applyLoop, Object.getOwnPropertyDescriptors(applyLoopFields(member.core)))
  Object.assign(member, { syncWatch, trust: trustPolicyOf(member.core) })
}

/** Adds the released names to a member that Synod's own code has created. */
export function releasedMember<Message, Durable, Context>(
  member: MemberWithLeases<Message, Durable, Context>,
): Member<Message, Durable, Context> {
  addReleasedFields(member)
  return Object.setPrototypeOf(member, Member.prototype) as Member<Message, Durable, Context>
}
