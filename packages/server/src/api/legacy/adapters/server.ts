// The package exports this `startServer` in place of the internal one, so that programs that were written for an
// earlier release keep working. Two things have changed since then:
//
// 1. The configuration has gained fields. A program that builds its configuration by hand lacks them, so they are
//    optional here, and get their defaults before the server starts.
// 2. The field `seat` of a running server was renamed to `identity`. The result has both names.

import { withSwitches, type Logger, type WithLater } from 'synod/internal/core'
import { authSettingsOf } from '../../../config/auth-settings.ts'
import { corruptionCheckSettingsOf } from '../../../config/corruption-checks.ts'
import { memoryHere, storeHeapMax } from '../../../base/memory.ts'
import { startDefaults } from '../../../config/start-settings.ts'
import { progressInterval } from '../../../config/resolve-config.ts'
import type { ServerConfig as FullConfig } from '../../../config/server-config.ts'
import * as current from '../../../member/server.ts'

/** The fields that a configuration may lack if it was built by hand for an earlier release. */
type AddedField =
  | 'httpAddresses'
  | 'otherPeerAddresses'
  | 'hasDefaultPeerUrl'
  | 'autoTls'
  | 'forceNewCluster'
  | 'bumpRevision'
  | 'acceptRevertedMajority'
  | 'signing'
  | 'leaderPriority'
  | 'storeHeapBytes'
  | 'autoCompaction'
  | 'journalSegmentBytes'
  | 'maxTxnOps'
  | 'watchProgressInterval'
  | 'console'
  | 'corsOrigins'
  | 'auth'
  | 'maxClientConnections'
  | 'maxConcurrentStreams'
  | 'userRateLimit'
  | 'backups'
  | 'auditLog'
  | 'corruptionChecks'

/** Like `Partial`, but a field may also be set to undefined explicitly. */
type Optional<Fields> = { [Name in keyof Fields]?: Fields[Name] | undefined }

/**
 * The validated settings that a member starts with. Get them from `resolveConfig`. An omitted optional field has the
 * default of its flag.
 */
export interface GivenConfig extends Omit<FullConfig, AddedField>, Optional<Pick<FullConfig, AddedField>> {}

// `WithLater` lets a test double omit `identity` and `ready`, which were added after the type was released.

/** A running member that serves the etcd API, as returned by {@link startServer}. */
export interface RunningServer extends WithLater<current.RunningServer, 'identity' | 'ready'> {
  /** @deprecated Use `identity`. */
  readonly seat: { readonly cluster: string; readonly self: string }
}

/**
 * Starts one member. It opens or creates the data directory, connects to its peers, and then listens for clients.
 *
 * @param given The member's configuration, usually from `resolveConfig`.
 * @param log Receives the member's log messages.
 * @throws An error that names the setting at fault, for example if a port is in use, a certificate is invalid, or the
 * data directory belongs to another member.
 */
export async function startServer(given: GivenConfig, log: Logger): Promise<RunningServer> {
  const server = await current.startServer(withBooleans(withDefaults(given)), log)
  return { ...server, seat: server.identity }
}

/** A configuration that was built by hand may have text such as 'false' for a boolean. */
function withBooleans(config: FullConfig): FullConfig {
  return {
    ...withSwitches(config, ['hasDefaultPeerUrl', 'forceNewCluster', 'acceptRevertedMajority', 'strictAdd']),
    auth: withSwitches(config.auth, ['usersByCertificate']),
    auditLog: config.auditLog && withSwitches(config.auditLog, ['reads']),
    corruptionChecks: withSwitches(config.corruptionChecks, ['atStartup']),
  }
}

/**
 * Gives each added field that is missing the default of its command-line flag. Some fields, such as `signing`, have
 * undefined as their default. Those are listed too, because the full configuration requires every key.
 */
function withDefaults(given: GivenConfig): FullConfig {
  const { authToken, authTokenTtl, bcryptCost } = startDefaults

  return {
    ...given,
    httpAddresses: given.httpAddresses ?? [],
    otherPeerAddresses: given.otherPeerAddresses ?? [],
    hasDefaultPeerUrl: given.hasDefaultPeerUrl ?? false,
    autoTls: given.autoTls ?? { clients: undefined, peers: undefined },
    forceNewCluster: given.forceNewCluster ?? false,
    bumpRevision: given.bumpRevision,
    acceptRevertedMajority: given.acceptRevertedMajority ?? false,
    signing: given.signing,
    leaderPriority: given.leaderPriority ?? startDefaults.leaderPriority,
    storeHeapBytes: given.storeHeapBytes ?? storeHeapMax(memoryHere()),
    autoCompaction: given.autoCompaction,
    journalSegmentBytes: given.journalSegmentBytes ?? startDefaults.journalSegmentBytes,
    maxTxnOps: given.maxTxnOps ?? startDefaults.maxTxnOps,
    watchProgressInterval: given.watchProgressInterval ?? progressInterval(startDefaults.watchProgressNotifyInterval),
    console: given.console ?? startDefaults.console,
    corsOrigins: given.corsOrigins ?? [],
    auth: given.auth ?? authSettingsOf({ authToken, authTokenTtl, bcryptCost }),
    maxClientConnections: given.maxClientConnections,
    maxConcurrentStreams: given.maxConcurrentStreams ?? Infinity,
    userRateLimit: given.userRateLimit,
    backups: given.backups,
    auditLog: given.auditLog,
    corruptionChecks: given.corruptionChecks ?? corruptionCheckSettingsOf(given),
  }
}
