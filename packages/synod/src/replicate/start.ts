import { existsSync, statSync } from 'node:fs'
import { join as joinPath } from 'node:path'
import { messageOf, type Halt } from '../core/index.ts'
import { withResolvers } from '../platform/with-resolvers.ts'
import { volumeOf, type Volume } from '../runtime/index.ts'
import type { LaunchedMember, SigningKeys } from '../runtime/index.ts'
import type { Addresses } from '../runtime/member-addresses.ts'
import { isSecret } from '../runtime/tls/secrets.ts'
import { adminHandlers } from './admin/handlers.ts'
import { flushBeforeExit } from './startup/archive-in-process.ts'
import { queuedBackups } from './backup/queued-backups.ts'
import { ClientListener } from './clients/serving/listener.ts'
import { createService } from './clients/serving/service.ts'
import { Witness } from './clients/vouched/witness.ts'
import { refuseFrozenTimers } from './startup/fake-timers.ts'
import type { JoiningMember } from './base/names.ts'
import { adviseOnReplacement } from './joining/replacement-advice.ts'
import { watchListedPeers } from './startup/peer-watch.ts'
import type { ReplicateOptions } from './options.ts'
import { checkOwnCertificate, expiryOf } from './startup/own-certificate.ts'
import type { Replica } from './replica.ts'
import type { HostCounters } from './monitoring/replicated-metrics.ts'
import { Replicated } from './replicated.ts'
import { joiningMemberWithKey } from './setup/signing.ts'
import { launchReplica, startWaits, type LaunchSettings } from './startup/launch-replica.ts'
import { isLone } from './setup/lone-member.ts'
import { parseOptions, type ParsedOptions } from './setup/parsed-options.ts'
import { prepareDirectory } from './startup/prepare-directory.ts'
import { throwWithCode } from './startup/start-errors.ts'
import { supervise } from './startup/supervise.ts'

/**
 * Implements `replicate`: checks the options, launches the member, opens the port for clients, and returns the user's
 * handle. Three objects are involved:
 *
 * - `replica` is the member together with the user's state machine. Simulations use the same class.
 * - `running` holds the replica and this process's resources, such as the disk, and closes them.
 * - `replicated` is the user's handle.
 */
export async function startReplicated<State, Command, Result, Piece, Effect>(
  options: ReplicateOptions<State, Command, Result, Piece, Effect>,
  settings: LaunchSettings = {},
): Promise<Replicated<State, Command, Result>> {
  // If a user's test has installed fake timers that stand still, the member would hang. This throws instead.
  await refuseFrozenTimers()
  const parsed = parseOptions(options, settings.hasProtectedUrl)
  const { clients, log, keys, credentials, tls } = parsed
  if (credentials !== undefined) checkOwnCertificate(credentials, options.node, log)

  const failStart = startFailureHandler(parsed)
  const decision = await prepareDirectory(options, parsed, settings).catch(failStart)

  const halted = withResolvers<Halt>()
  const running = await launchReplica(options, parsed, { ...settings, decision }, halted.resolve).catch(failStart)
  const { assembled: replica, identity } = running

  // The listener needs `replicated`, whose `stop` must in turn close the listener. So it is assigned further down, and
  // stays undefined if the member serves no remote clients.
  let listener: ClientListener | undefined

  // Closes the member without a graceful stop: after a halt, or if the port for clients cannot be opened.
  const closeAbruptly = async (): Promise<void> => {
    credentials?.close()
    try {
      await running.close()
    } finally {
      await listener?.close()
    }
  }

  const replicated = new Replicated<State, Command, Result>(replica, {
    writeBackup: queuedBackups(options.data),
    scheme: tls === undefined ? 'http' : 'https',
    isLone: isLone(options),
    withKey: keys && newMemberDescriber(replica, keys, parsed.urls),
    counters: () => countersOf(running),
    // The further figures for `prometheusMetrics`, which only a real process can measure.
    figures: {
      certificateExpiry: () => credentials && expiryOf(credentials),
      counters: running.disk,
      volume: () => measuredVolume(options.data),
      sizeOf: (file) => statSync(joinPath(options.data, file), { throwIfNoEntry: false })?.size,
    },
    stop: async (graceMs) => {
      // Tell the clients that this member is closing.
      listener?.announce()
      try {
        await running.saveAndClose(graceMs)
      } finally {
        await listener?.close()
      }
    },
  })

  if (clients !== undefined) {
    const { cluster } = identity
    const admin = adminHandlers(replicated, replica, options.data)
    // Only PBFT has signing keys. Its clients trust no single member, so the `Witness` signs this member's answers, and
    // the client compares those of several members.
    const witness = keys && new Witness(replica, keys)
    const service = createService({ cluster, replica, calls: replicated.calls, admin, witness })
    // The members' secret is accepted too, for administration.
    const clientTls = isSecret(tls) ? { keys: [...tls.keys, ...clients.keys] } : tls
    listener = new ClientListener(service, clientTls, log)
    try {
      await listener.listen(clients.listen, startWaits(options, settings))
    } catch (error) {
      await closeAbruptly()
      throwWithCode(error)
    }
    log.info('serving clients', { url: clients.url, cluster })
  }

  if (parsed.join === 'auto') watchListedPeers(replica, parsed)
  // From now on, reload the certificate when its files change.
  credentials?.watch()
  // If the member ever halts, `supervise` closes it and reports the reason.
  void supervise(replica, halted.promise, options.data, closeAbruptly)
  if (isLone(options)) flushBeforeExit(replica)
  await closeOnAbort(replicated, options.signal)
  return replicated
}

/**
 * Under PBFT, `addMember` is given the new member's public key. This returns the function that checks that key against
 * those of the other members, and derives the new member's ID from it.
 */
function newMemberDescriber(replica: Replica, keys: SigningKeys, urls: Addresses['urls']) {
  const initialKeys = Object.keys(urls).flatMap((name) => keys.publicKeys[name] ?? [])

  return (name: string, url: string, publicKey: string | undefined): JoiningMember =>
    joiningMemberWithKey(name, url, publicKey, replica.member.status.membership.contacts, initialKeys)
}

function startFailureHandler({ join, log }: ParsedOptions): (error: unknown) => never {
  return (error) => {
    if (join === 'auto') adviseOnReplacement(messageOf(error), log)
    throwWithCode(error)
  }
}

async function closeOnAbort(member: { close(): Promise<void> }, signal: AbortSignal | undefined): Promise<void> {
  if (signal?.aborted === true) await member.close()
  signal?.addEventListener('abort', () => void member.close(), { once: true })
}

function countersOf({ assembled, disk }: LaunchedMember<Replica>): HostCounters {
  return {
    leaderChanges: assembled.member.counters.leaderChanges,
    journalBytes: disk.journalBytes,
    journalSyncs: disk.journalSync.counts.reduce((sum, count) => sum + count, 0),
    journalSyncSeconds: disk.journalSync.sum,
  }
}

/** The metrics of a member that has stopped can still be read, and its directory may be gone. */
function measuredVolume(data: string): Volume | undefined {
  const volume = existsSync(data) ? volumeOf(data) : undefined
  return volume?.totalBytes === Infinity ? undefined : volume
}
