import { setTimeout as sleep } from 'node:timers/promises'
import { engines, memberPartsOf, MemberWithLeases, pbftEngineWith } from 'synod/internal/assembly'
import type { Engine, MemberIdentity } from 'synod/internal/assembly'
import { faultModels } from 'synod/internal/assembly/names'
import { isByzantineEngine } from 'synod/internal/core'
import type { Halt, Index, Logger, Membership, NodeId } from 'synod/internal/core'
import { readContact } from 'synod/internal/member'
import type { Member, MemberHooks, Replica } from 'synod/internal/member'
import { HaltedAtStart, launchMember, nativeChecksum, StartFailed, withResolvers } from 'synod/internal/runtime'
import type { PeerTls, ProcessParts } from 'synod/internal/runtime'
import { Budget, budgetLimits, ReplicatedStore, type StoreContext } from 'synod/internal/store'
import type { ServerConfig } from '../config/server-config.ts'
import { pendingLimits } from '../config/client-limits.ts'
import { CommandError, exitCodes } from '../base/exit.ts'
import { listenHost } from '../config/listen-host.ts'
import { mayLackUsersChange } from '../etcd/auth/restored-permissions.ts'
import { RaiseFilter } from '../etcd/cluster/raise-filter.ts'
import { failedCheckIn } from '../etcd/maintenance/failed-check.ts'
import type { OpenedMember } from '../etcd/opened-member.ts'
import type { MemberMeters } from '../observe/metrics/sources.ts'
import { forcedWithoutQuorum, forceNewClusterIfAsked } from './force-new-cluster.ts'
import { handOver } from './hand-over.ts'
import { checkListenAddresses } from './listening.ts'
import { ApplyMeters } from '../observe/metrics/applying.ts'
import { PeerWatch } from '../etcd/cluster/peer-watch.ts'
import { keysOf, wrongKey } from './member-keys.ts'
import { addressBookOf, explainRemoval, hasOtherInitialMembers, identifyMember } from './member-identity.ts'
import { SlowLog } from '../observe/slow-log.ts'

/** The member has halted, and will halt again unless the cause is fixed. If it was removed, the exit code is 0. */
export class MemberHalted extends CommandError {
  readonly code: Halt['code']
  constructor(message: string, { code }: Halt) {
    super(message, code === 'removed' ? exitCodes.ok : exitCodes.failed)
    this.code = code
  }
}

/**
 * Opens or formats the data directory, and joins the cluster. `startServer` calls this before it listens for clients.
 * Calls `halted` if the member stops by itself.
 */
export async function openMember(
  config: ServerConfig,
  tls: PeerTls | undefined,
  log: Logger,
  halted: (reason: Halt) => void,
): Promise<OpenedMember & { readonly meters: MemberMeters }> {
  // In Byzantine mode, a budget limits what one command may cost, because a faulty member could propose anything.
  const budget = faultModels[config.engine].isByzantine ? new Budget() : undefined
  // Leave the number of keys that a large deletion removes in one step at its default.
  const keysPerStep = undefined
  const machine = new ReplicatedStore(nativeChecksum, keysPerStep, budget)

  // Hooks and trackers that only observe the member, for its metrics, its log and its status.
  const applyMeters = new ApplyMeters()
  const hooks = { ...observingHooks(applyMeters, new SlowLog(config, log)), recovered: () => logRecovery(machine, log) }
  const peers = new PeerWatch(config.heartbeatInterval, () => performance.now())

  // The member may sync its disk on the main thread, so a hanging disk would stop all timers. A component whose timers
  // must keep running adds itself to this set. While the set is not empty, syncs run on another thread.
  const needResponsiveness = new Set<object>()

  // The callbacks below fill these in while `launchMember` runs.
  const ownId = withResolvers<NodeId>()
  const start = { ignoredForceFlag: false, hasHalted: false }

  // Explaining a removal requires the member's ID. Other halts must not wait for it, since it may never become known.
  const explainHalt = async (halt: Halt): Promise<Halt> =>
    halt.code === 'removed' ? explainRemoval(config, tls, await ownId.promise, halt) : halt

  // The runtime opens the data directory and the peer port. Along the way, it calls back to `identify` this member,
  // to get its signing `keys`, to `assemble` it, and to `check` the settings against the stored membership.
  const running = await launchMember({
    directory: config.directory,
    listen: { ...config.peerAddress, host: listenHost(config.peerAddress, config) },
    alsoListen: config.otherPeerAddresses.map((at) => ({ port: at.port, host: listenHost(at, config) })),
    given: addressBookOf(config),
    electionTimeout: config.electionTimeout,
    tls,
    log,
    onHalt: (halt) => {
      start.hasHalted = true
      void explainHalt(halt).then(halted)
    },
    onHeard: (from) => peers.heard(from),
    mayBlock: () => needResponsiveness.size === 0,
    refuseFirstRelease: () => refuseFirstRelease(machine),
    identify: async (ports) => {
      await checkListenAddresses(config)
      start.ignoredForceFlag = await forceNewClusterIfAsked(config, log)
      return identifyMember(config, ports, tls, log)
    },
    keys: (identity) => config.signing && keysOf(config.signing, config, identity),
    assemble: async (parts) => {
      ownId.resolve(parts.settings.self)
      return assemble(config, parts, machine, hooks)
    },
    check: (identity, membership) => checkDirectory(config, identity, membership, log),
  }).catch(async (error: unknown) => {
    throw await explainFailedStart(error, config, explainHalt)
  })

  const { member, restored } = running.assembled
  // Accept clients only after the member has recovered the data that it had before the restart.
  await new Promise<void>((resolve) => member.replay.whenSettled(resolve))

  // `--force-new-cluster` takes effect only once, and is ignored at later starts. But the operator may have meant it,
  // because the peers are gone a second time. So if there is no quorum, fail with advice instead of waiting forever.
  if (start.ignoredForceFlag && !(await awaitQuorum(member, config)) && !start.hasHalted) {
    await running.close()
    throw forcedWithoutQuorum(config.directory)
  }

  return {
    identity: running.identity,
    replica: member,
    machine,
    applied: () => member.applied,
    mayLackUsersChange: restored.mayLackUsersChange,
    peers,
    needResponsiveness,
    traffic: running.peers,
    meters: metersOf(member, applyMeters, running.disk),
    halt: (reason) => running.enter(() => member.halt(reason)),
    close: async (graceMs, drained) => {
      if (graceMs > 0) await handOver(running, config, graceMs, drained, log)
      await drained
      await running.close()
    },
  }
}

/**
 * Returns the reason to refuse a peer that runs Synod's first release, or undefined to accept it. The store's `level`
 * starts at 0, and is raised when the cluster begins to use features that the first release does not know.
 */
function refuseFirstRelease({ store }: ReplicatedStore): string | undefined {
  return store.level === 0
    ? undefined
    : 'the cluster has users or lease checkpoints, which your release does not support; start a newer release'
}

/** Passes the member's timings to the metrics and to the log of slow requests. */
function observingHooks(meters: ApplyMeters, slow: SlowLog): MemberHooks<StoreContext> {
  return {
    applied: (duration, timings) => {
      meters.record(duration, timings)
      if (timings !== undefined) slow.wrote(timings)
    },
    served: (timings) => slow.served(timings),
    failed: (error) => slow.failed(error),
    synced: (duration) => slow.synced(duration),
  }
}

/** Called after a disaster recovery, which raises the store's revision above any that clients may have seen. */
function logRecovery({ store }: ReplicatedStore, log: Logger): void {
  log.warn(`the revision was raised to ${store.revision}, and all earlier revisions were compacted`)
}

function metersOf(
  member: Member<unknown, unknown, StoreContext>,
  applyMeters: ApplyMeters,
  disk: MemberMeters['disk'],
): MemberMeters {
  return { counters: member.counters, pending: () => member.proposals.outstanding, store: applyMeters, disk }
}

/**
 * The largest snapshot that a member accepts from a peer. With PBFT, the store can grow to `budgetLimits.storeBytes`
 * whatever this member's quota is, and a snapshot is larger than the data in it.
 */
const fetchBytesMax = 2 * budgetLimits.storeBytes + 2 ** 30

interface Assembled {
  readonly member: MemberWithLeases<unknown, unknown, StoreContext>
  /**
   * `mayLackUsersChange` is true if the users and permissions read from disk may lack a change that the cluster has
   * acknowledged. It is filled in later, when the engine starts.
   */
  readonly restored: { readonly mayLackUsersChange: boolean }
}

/** Builds the member from its engine, the store and the configured limits. */
async function assemble(
  config: ServerConfig,
  parts: ProcessParts,
  machine: ReplicatedStore,
  hooks: MemberHooks<StoreContext>,
): Promise<Assembled> {
  const engine = await engineOf(config)

  // The hooks `started` and `decided` use `member`, which is created at the end of this function. They run only later.

  // Once the engine has started, its log shows whether a change of the users may be missing from the store.
  const restored = { mayLackUsersChange: false }
  const started = (): void => {
    const undecided = engine.undecided(member.engine.state)
    restored.mayLackUsersChange = mayLackUsersChange(member.status.repairing, undecided)
  }

  // The cluster's _level_ says which features the members may use. With PBFT, a faulty member could propose to raise it
  // before all members support the new level. So `raises` notes the membership at each entry when that is decided. When
  // the store later applies a raise, it asks `raises` whether those members support the level.
  const raises = new RaiseFilter()
  machine.admitsRaise = (index, level) => raises.admits(index, level)
  const decided = (index: Index): void => {
    if (isByzantineEngine(member.engine)) raises.decided(index, member.engine.membershipAt(index), member.applied)
  }

  const memberParts = memberPartsOf({
    ...parts,
    engine,
    machine,
    hooks: {
      ...hooks,
      started,
      decided,
      callerOf: (context) => context.caller,
      sizeBytes: () => machine.store.sizeInUseBytes,
      isDiverged: failedCheckIn(config.directory),
    },
    timing: { electionTimeoutMin: config.electionTimeout, heartbeatInterval: config.heartbeatInterval },
    settings: {
      ...parts.settings,
      leaderPriority: config.leaderPriority,
      acceptRevertedMajority: config.acceptRevertedMajority,
      segmentBytes: config.journalSegmentBytes,
      changes: { learners: config.maxLearners },
      // Write only one piece of a snapshot in each tick (a "turn"), so that clients are not held up. A piece
      // holds about 800 revisions, and takes about as long to write as the puts of one tick take to apply.
      snapshots: { entries: config.snapshotEntries, piecesPerTurn: 1, fetchBytesMax },
      proposals: pendingLimits(config.engine),
    },
  })
  const member = new MemberWithLeases(memberParts)

  return { member, restored }
}

/** The configured engine. For demonstrations, `synod cluster dev` can set `attack` to get a PBFT engine that lies. */
async function engineOf({ engine, attack }: ServerConfig): Promise<Engine> {
  if (attack === undefined) return engines[engine]
  const { LyingPbft } = await import('synod/internal/lab/pbft')
  return pbftEngineWith((env, options) => new LyingPbft(env, options, () => undefined, attack))
}

/** Throws a `CommandError` if the settings belong to a different member than the directory does. */
function checkDirectory(config: ServerConfig, identity: MemberIdentity, membership: Membership, log: Logger): void {
  const { directory, name } = config
  const { cluster, self } = identity
  const { contacts } = membership
  const { name: storedName } = readContact(contacts[self])

  // A member may be renamed, but not to the name of another member. The stored name is empty until it is first
  // published.
  const isRenamed = storedName !== '' && storedName !== name
  const isTaken = Object.entries(contacts).some(([id, contact]) => id !== self && readContact(contact).name === name)
  if (isRenamed && isTaken) {
    throw new CommandError(
      `--data-dir ${directory} has the data of member ${storedName}, but --name is ${name}, which is another ` +
        'member of the same cluster: start each member on its own directory',
    )
  }

  const refused = wrongKey(config, identity, membership)
  if (refused !== undefined) throw refused

  if (hasOtherInitialMembers(config, identity)) {
    log.warn(
      `${directory} has data, so this is still member ${self} of cluster ${cluster}. --initial-cluster or its token has changed ` +
        "since the first start, and is used only to find the members' current addresses",
    )
  }
}

/** Turns an error that the operator can fix into one that names the flag. */
async function explainFailedStart(
  error: unknown,
  { directory }: ServerConfig,
  explainHalt: (halt: Halt) => Promise<Halt>,
): Promise<unknown> {
  if (error instanceof HaltedAtStart) {
    const halt = await explainHalt(error.halt)
    return new MemberHalted(`${directory}: ${halt.message}`, halt)
  }
  if (!(error instanceof StartFailed)) return error

  const flag = error.detail.code === 'address' ? '--listen-peer-urls' : '--data-dir'
  return new CommandError(`${flag}: ${error.message}`)
}

/** How many election timeouts to wait: enough for peers that start at the same time to connect and elect a leader. */
const electionTimeoutsMax = 15

/** Waits for a member that has just started to reach a quorum. Returns false if it does not. */
async function awaitQuorum(
  replica: Pick<Replica<StoreContext>, 'read' | 'status'>,
  { engine, electionTimeout, heartbeatInterval }: ServerConfig,
): Promise<boolean> {
  const read = { state: 'none' as 'none' | 'pending' | 'confirmed' }
  const context: StoreContext = {
    readable: () => (read.state = 'confirmed'),
    failed: () => (read.state = 'none'),
    applied: () => undefined,
  }

  // With other engines, knowing a leader shows that there is a quorum. A PBFT member computes who its leader is without
  // hearing from anyone, so it has to complete a linearizable read instead. A failed read is tried again.
  const { isByzantine } = faultModels[engine]
  for (let waited = 0; waited < electionTimeoutsMax * electionTimeout; waited += heartbeatInterval) {
    const hasQuorum = isByzantine ? read.state === 'confirmed' : replica.status.leader !== undefined
    if (hasQuorum) return true

    if (isByzantine && read.state === 'none') {
      read.state = 'pending'
      replica.read(context)
    }
    await sleep(heartbeatInterval)
  }
  return false
}
