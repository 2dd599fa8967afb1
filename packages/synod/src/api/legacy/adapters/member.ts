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
  Links,
  Milliseconds,
  NodeId,
  Ports,
  Rejected,
  SnapshotId,
  TakesSnapshots,
} from '../../../core/index.ts'
import * as current from '../../../member/index.ts'
import type { DeferredMessages } from '../../../member/base/deferred-messages.ts'
import type { Directory } from '../../../member/disk/directory.ts'
import type { DiskSpace } from '../../../member/disk/disk-space.ts'
import type { Effects, Output } from '../../../member/base/effects.ts'
import type { ApplyLoop } from '../../../member/apply-loop.ts'
import type { PeerMessage } from '../../../member/base/peer-messages.ts'
import type { KnownDisks } from '../../../member/membership/known-disks.ts'
import type { MembershipChanges } from '../../../member/membership/membership-changes.ts'
import type { PeerSet } from '../../../member/membership/peer-set.ts'
import type { Removal } from '../../../member/membership/removal.ts'
import type { SelfDescription } from '../../../member/membership/self-description.ts'
import type { LogCompaction } from '../../../member/snapshots/log-compaction.ts'
import { currentEngine } from './current-engine.ts'
import { standingOf, type GivenEngine, type LogEngine, type Standing } from './engine.ts'
import type { WithFormerNames } from './former-names.ts'
import type { Journal } from './journal.ts'
import type { TrustPolicy } from './trust-policy.ts'
import { isInstance } from './instances.ts'
import { addAliases, type Renamed } from './member-aliases.ts'
import { addReleasedFields, type ApplyLoopFields, type PeerSpace, type TimedSyncWatch } from './member-fields.ts'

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

export class Member<Message, Durable, Context> extends MemberWithLeases<Message, Durable, Context> {
  // Synod's own code creates instances of the base class. This makes them pass `instanceof Member` too.
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this, Member)
  }

  // `declare` creates no field. These lines only tell the compiler about the released names that `addReleasedFields`
  // adds at run time. For example, `disk` is the current part, whose `space` also has the methods of `PeerSpace`.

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

  // Internals that the current member no longer exposes.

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

  // Fields and methods that have moved into one of the member's parts.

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

  // Fields and methods that were only renamed.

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

  /** @deprecated Use `hasSpace`. */
  hasRoom(): boolean {
    return this.hasSpace()
  }

  /** @deprecated Use `afterEngineCall`. */
  settled(): void {
    this.afterEngineCall()
  }

  // The parts under their names of the first release. Their methods were renamed too, so each getter adds the former
  // names as aliases: for example, `member.circle.hears(peer)` still works. `Renamed` lists those names for each part.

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
}

/** Turns a member that Synod's own code has created from the base class into an instance of `Member`, in place. */
export function releasedMember<Message, Durable, Context>(
  member: MemberWithLeases<Message, Durable, Context>,
): Member<Message, Durable, Context> {
  addReleasedFields(member)
  return Object.setPrototypeOf(member, Member.prototype) as Member<Message, Durable, Context>
}
