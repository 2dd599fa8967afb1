import { overlay } from '../../../core/overlay.ts'
import { present } from '../../../core/index.ts'
import type { Links, Ports, SnapshotId, TakesSnapshots } from '../../../core/index.ts'
import * as current from '../../../member/index.ts'
import type { DeferredMessages } from '../../../member/deferred-messages.ts'
import type { Directory } from '../../../member/disk/directory.ts'
import type { DiskSpace } from '../../../member/disk/disk-space.ts'
import type { SyncWatch } from '../../../member/disk/sync-watch.ts'
import type { Output } from '../../../member/effects.ts'
import type { LongCommand } from '../../../member/long-command.ts'
import type { KnownDisks } from '../../../member/membership/known-disks.ts'
import type { MembershipChanges } from '../../../member/membership/membership-changes.ts'
import type { PeerSet } from '../../../member/membership/peer-set.ts'
import type { Removal } from '../../../member/membership/removal.ts'
import type { SelfDescription } from '../../../member/membership/self-description.ts'
import type { LogCompaction } from '../../../member/snapshots/log-compaction.ts'
import type { SnapshotInstallation } from '../../../member/snapshots/snapshot-installation.ts'
import { currentEngine, standingOf, type GivenEngine, type LogEngine, type Standing } from './engine.ts'
import { formerNames, type WithFormerNames } from './former-names.ts'
import type { Journal } from './journal.ts'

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

export class Member<Message, Durable, Context> extends current.Member<Message, Durable, Context> {
  declare readonly engine: current.Member<Message, Durable, Context>['engine'] &
    LogEngine<unknown, Message, Durable> &
    Pick<Replica<Context>, 'standing'>
  declare readonly counters: MemberCounters
  declare readonly journal: Journal<Durable>

  constructor(parts: MemberParts<Message, Durable, Context>) {
    super(
      overlay(parts, {
        ports: currentPorts(parts.ports),
        engine: (env: Parameters<typeof parts.engine>[0]) => currentEngine(parts.engine(env)),
      }),
    )
    alias.counters(this.counters)
    alias.journal(this.journal)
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
  get diskSpace(): DiskSpace {
    return this.disk.space
  }

  /** @deprecated Use `snapshots.compaction`. */
  get logCompaction(): LogCompaction {
    return this.snapshots.compaction
  }

  /** @deprecated Use `applyLoop.installation`. */
  get snapshotInstallation(): SnapshotInstallation {
    return this.applyLoop.installation
  }

  /** @deprecated Use `applyLoop.longCommand`. */
  get longCommand(): LongCommand {
    return this.applyLoop.longCommand
  }

  /** @deprecated Use `applyLoop.proceed`. */
  proceed(): void {
    this.applyLoop.proceed()
  }

  /** @deprecated Use `applyLoop.installed`. */
  installed(snapshot: SnapshotId, delayed: readonly Output[]): void {
    this.applyLoop.installed(snapshot, delayed)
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
  get room(): WithFormerNames<DiskSpace, Renamed['room']> {
    return alias.room(this.diskSpace)
  }

  /** @deprecated Use `syncWatch`. */
  get syncs(): WithFormerNames<SyncWatch, Renamed['syncs']> {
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
