import { faultModels } from 'synod/internal/assembly/names'
import type { Halt, Logger, NodeId } from 'synod/internal/core'
import type { Member, MemberHooks } from 'synod/internal/member'
import { launchMember, nativeChecksum, withResolvers } from 'synod/internal/runtime'
import type { PeerTls } from 'synod/internal/runtime'
import { Budget, ReplicatedStore, type StoreContext } from 'synod/internal/store'
import type { ServerConfig } from '../config/server-config.ts'
import { listenHost } from '../config/listen-host.ts'
import type { OpenedMember } from '../etcd/opened-member.ts'
import type { MemberMeters } from '../observe/metrics/sources.ts'
import { forcedWithoutQuorum, forceNewClusterIfAsked } from './force-new-cluster.ts'
import { handOver } from './hand-over.ts'
import { checkListenAddresses } from './listening.ts'
import { ApplyMeters } from '../observe/metrics/applying.ts'
import { PeerWatch } from '../etcd/cluster/peer-watch.ts'
import { keysOf } from './member-keys.ts'
import { addressBookOf, advertisedPeerUrls, explainRemoval, identifyMember } from './member-identity.ts'
import { SlowLog } from '../observe/slow-log.ts'
import { assemble } from './assemble-member.ts'
import { awaitQuorum } from './await-quorum.ts'
import { checkDirectory, explainFailedStart } from './start-errors.ts'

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
  const machine = createStore(config)

  // Hooks and trackers that only observe the member, for its metrics, its log and its status.
  const applyMeters = new ApplyMeters()
  const hooks = { ...observingHooks(applyMeters, new SlowLog(config, log)), recovered: () => logRecovery(machine, log) }
  const peers = new PeerWatch(config.heartbeatInterval, () => performance.now())

  // The member may sync its disk on the main thread, so a hanging disk would stop all timers. A component whose timers
  // must keep running adds itself to this set. While the set is not empty, syncs run on another thread.
  const needResponsiveness = new Set<object>()

  // The member's ID is known only once the runtime calls `assemble` below.
  const ownId = withResolvers<NodeId>()
  // What the callbacks below find out, for the check of the quorum after the launch. `ignoredForceFlag` says that
  // `--force-new-cluster` was given, but had already been applied to this directory.
  const startup = { ignoredForceFlag: false, hasHalted: false }

  // Explaining a removal requires the member's ID. Other halts must not wait for it, since it may never become known.
  const explainHalt = async (halt: Halt): Promise<Halt> =>
    halt.code === 'removed' ? explainRemoval(config, tls, await ownId.promise, halt) : halt

  // The runtime opens the data directory and the peer port. Along the way, it calls back to `identify` this member,
  // to get its signing `keys`, to `assemble` it, and to `check` the settings against the stored membership.
  const running = await launchMember({
    directory: config.directory,
    ...peerAddressesOf(config),
    electionTimeout: config.electionTimeout,
    tls,
    certificateSetting: '--peer-cert-file',
    log,
    onHalt: (halt) => {
      startup.hasHalted = true
      void explainHalt(halt).then(halted)
    },
    onHeard: (from) => peers.heard(from),
    mayBlock: () => needResponsiveness.size === 0,
    identify: async (ports) => {
      await checkListenAddresses(config)
      startup.ignoredForceFlag = await forceNewClusterIfAsked(config, log)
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
  // Other starts do not wait for a quorum here. A member that halts during the wait reports that through `halted`.
  const lacksQuorumDespiteFlag = startup.ignoredForceFlag && !(await awaitQuorum(member, config))
  if (lacksQuorumDespiteFlag && !startup.hasHalted) {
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
    // Every call into the member goes through `enter`, which halts the member if the call throws.
    halt: (reason) => running.enter(() => member.halt(reason)),
    // `graceMs` limits the handover of leadership. The caller resolves `drained` when no client is waiting any more.
    close: async (graceMs, drained) => {
      if (graceMs > 0) await handOver(running, config, graceMs, drained, log)
      await drained
      await running.close()
    },
  }
}

function createStore({ engine }: ServerConfig): ReplicatedStore {
  // In Byzantine mode, a budget limits what one command may cost, because a faulty member could propose anything.
  const budget = faultModels[engine].isByzantine ? new Budget() : undefined
  // Leave the number of keys that a large deletion removes in one step at its default.
  const keysPerStep = undefined
  return new ReplicatedStore(nativeChecksum, keysPerStep, budget)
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

/** The addresses of this member and its peers, as the configuration gives them. */
function peerAddressesOf(config: ServerConfig) {
  return {
    listen: { ...config.peerAddress, host: listenHost(config.peerAddress, config) },
    alsoListen: config.otherPeerAddresses.map((at) => ({ port: at.port, host: listenHost(at, config) })),
    given: addressBookOf(config),
    advertisedUrls: advertisedPeerUrls(config),
  }
}
