import type { StoreObserver } from 'synod/internal/store'
import { Lessor, WatchedLessor } from 'synod/internal/store'
import type { ServerConfig } from '../config/server-config.ts'
import type { OpenedMember } from './opened-member.ts'
import { Passwords } from '../users/passwords.ts'
import { Access } from './auth/access.ts'
import { LeaderLoss } from './cluster/leader-loss.ts'
import { LeaderPresence } from './cluster/leader-presence.ts'
import { AutoCompactor } from './kv/auto-compactor.ts'
import { LargeDeletions } from './kv/large-deletions.ts'
import { clockWithoutPauses } from './lease/clock-without-pauses.ts'
import { lessorPorts } from './lease/lessor-ports.ts'
import { MemberLoad } from './load/member-load.ts'
import { LocalMember } from './local-member.ts'
import type { Replicated } from './local-member.ts'
import { KeyQueues } from './locks/key-queues.ts'
import { CorruptionCheck } from './maintenance/corruption-check.ts'
import { SpaceKeeper } from './maintenance/space-keeper.ts'
import { Responses } from './responses.ts'
import { MemberWatches } from './watch/member-watches.ts'

/**
 * The parts that serve etcd's API on one member. Every handler receives them as `etcd`, and names those that it uses
 * with `Needs`.
 */
export interface EtcdParts {
  readonly config: ServerConfig
  readonly member: LocalMember
  readonly responses: Responses
  readonly access: Access
  readonly passwords: Passwords
  /** Enforces the storage quota and the memory limit. */
  readonly space: SpaceKeeper
  readonly corruption: CorruptionCheck
  readonly compactor: AutoCompactor
  /** Reports requests that delete many keys. */
  readonly deletions: LargeDeletions
  /** Whether this member has a leader. */
  readonly leader: LeaderPresence
  /** Ends waiting calls after a while without a leader. */
  readonly leaderLoss: LeaderLoss
  /** Tracks when leases expire. */
  readonly lessor: Lessor
  readonly watches: MemberWatches
  /** What lock and election calls share. */
  readonly queues: KeyQueues
  readonly load: MemberLoad
  /** Undefined if there are no peers. */
  readonly peers: OpenedMember['peers'] | undefined
  readonly traffic: OpenedMember['traffic'] | undefined
  /** Set if backups are scheduled. They need the other parts, so they are created later. */
  backupState?: () => string
}

export type Needs<Name extends keyof EtcdParts> = Pick<EtcdParts, Name>

/** Builds the parts and connects them. `now` is the clock for leases, and `observe` adds an observer of the store. */
export function createEtcdParts(
  opened: Replicated & Partial<Pick<OpenedMember, 'peers' | 'traffic' | 'needResponsiveness'>>,
  config: ServerConfig,
  now?: () => number,
  observe?: (member: LocalMember) => StoreObserver,
): EtcdParts {
  const { electionTimeout } = config
  const member = new LocalMember(opened, config.engine)
  const leader = new LeaderPresence(member, electionTimeout)

  // A new leader extends every lease by `graceMs`. In Byzantine mode, the other members also check the leader's timing.
  const graceMs = 2 * electionTimeout
  const lessor = member.faultModel.isByzantine
    ? new WatchedLessor(member, lessorPorts(now), 10 * electionTimeout, graceMs)
    : new Lessor(member, lessorPorts(now ?? clockWithoutPauses()), graceMs)

  const watches = new MemberWatches(member.store)
  const corruption = new CorruptionCheck(member, config)
  member.machine.observe(lessor, watches.watches, watches, corruption, observe?.(member))

  const responses = new Responses(member, config.storeHeapBytes)
  return {
    config,
    member,
    responses,
    access: new Access(member, config.auth),
    passwords: new Passwords(config.auth.bcryptCost),
    space: new SpaceKeeper(member, config),
    corruption,
    compactor: new AutoCompactor(member, config.autoCompaction),
    deletions: new LargeDeletions(),
    leader,
    leaderLoss: new LeaderLoss(leader, electionTimeout, opened.needResponsiveness ?? new Set()),
    lessor,
    watches,
    queues: new KeyQueues(),
    load: new MemberLoad(member, watches, responses.steps),
    peers: opened.peers,
    traffic: opened.traffic,
  }
}
