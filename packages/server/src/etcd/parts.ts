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
import { serveForwardedRenewals } from './lease/forwarded-renewals.ts'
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
 * The objects that serve etcd's API on one member. Every handler receives all of them, in a parameter named `etcd`. It
 * declares which ones it uses with a type such as `Needs<'member' | 'responses'>`.
 */
export interface EtcdParts {
  readonly config: ServerConfig
  readonly member: LocalMember
  /** Encodes responses. */
  readonly responses: Responses
  /** Authenticates callers and checks their permissions. */
  readonly access: Access
  /** Hashes and compares passwords on another thread. */
  readonly passwords: Passwords
  /** Enforces the storage quota and the memory limit. */
  readonly space: SpaceKeeper
  /** Looks for differences between the members' stores. */
  readonly corruption: CorruptionCheck
  /** Discards old revisions automatically. */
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
  /** The state that the calls of the lock and election services share. */
  readonly queues: KeyQueues
  /** Collects the figures for the load report. */
  readonly load: MemberLoad
  /** How likely it is that each peer has failed. Undefined if there are no peers. */
  readonly peers: OpenedMember['peers'] | undefined
  /** The state and byte counts of each peer's connection. Undefined if there are no peers. */
  readonly traffic: OpenedMember['traffic'] | undefined
  /** Describes the state of scheduled backups, if there are any. It is set later, because backups need these parts. */
  backupState?: () => string
}

export type Needs<Name extends keyof EtcdParts> = Pick<EtcdParts, Name>

/** Builds the parts and connects them. Tests pass `now` as the clock for leases. `observe` adds a store observer. */
export function createEtcdParts(
  opened: Replicated & Partial<Pick<OpenedMember, 'peers' | 'traffic' | 'needResponsiveness'>>,
  config: ServerConfig,
  now?: () => number,
  observe?: (member: LocalMember) => StoreObserver,
): EtcdParts {
  const { electionTimeout } = config
  const member = new LocalMember(opened, config.engine)
  const leader = new LeaderPresence(member, electionTimeout)

  const lessor = createLessor(member, electionTimeout, now)
  const watches = new MemberWatches(member.store)
  const corruption = new CorruptionCheck(member, config)

  // These objects are told of the store's changes. The index of all watches needs the changes of keys, and
  // `MemberWatches`, which contains that index, needs the changes of permissions.
  const watchIndex = watches.watches
  member.machine.observe(lessor, watchIndex, watches, corruption, observe?.(member))

  const access = new Access(member, config.auth)
  serveForwardedRenewals({ member, access, lessor })

  const responses = new Responses(member, config.storeHeapBytes)
  return {
    config,
    member,
    responses,
    access,
    passwords: new Passwords(config.auth.bcryptCost),
    space: new SpaceKeeper(member, config),
    corruption,
    compactor: new AutoCompactor(member, config.autoCompaction),
    deletions: new LargeDeletions(),
    leader,
    // While `LeaderLoss` needs its timer, it adds itself to this set, which keeps disk syncs off the main thread.
    leaderLoss: new LeaderLoss(leader, electionTimeout, opened.needResponsiveness ?? new Set()),
    lessor,
    watches,
    queues: new KeyQueues(),
    load: new MemberLoad(member, watches, responses.steps),
    peers: opened.peers,
    traffic: opened.traffic,
  }
}

function createLessor(member: LocalMember, electionTimeout: number, now: (() => number) | undefined): Lessor {
  // Clients cannot renew their leases during an election, so a new leader extends every lease by this much.
  const graceMs = 2 * electionTimeout
  if (!member.faultModel.isByzantine) {
    // If all members are paused together, no client can renew its lease. This clock does not count such a pause.
    return new Lessor(member, lessorPorts(now ?? clockWithoutPauses()), graceMs)
  }

  // In Byzantine mode the leader may be faulty, so the other members watch the leases too. They expire a lease
  // themselves if it is still active this long after its TTL.
  const overdueAfterMs = 10 * electionTimeout
  return new WatchedLessor(member, lessorPorts(now), overdueAfterMs, graceMs)
}
