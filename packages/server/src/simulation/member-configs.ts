import { devNull } from 'node:os'
import { engineNames, faultModels } from 'synod/internal/assembly/names'
import type { EngineName } from 'synod/internal/assembly/names'
import { today } from 'synod/internal/runtime'
import { resolveConfig } from '../config/resolve-config.ts'
import type { ServerConfig } from '../config/server-config.ts'

// The names, addresses and configurations of a simulated cluster's members.

/** The engines that can be simulated. Byzantine fault tolerance needs TLS, which the simulation does not have. */
export const simulatedEngines: readonly EngineName[] = engineNames.filter((name) => !faultModels[name].isByzantine)

export function clientUrlOf(name: string): string {
  return `http://${name}:2379`
}

export function memberNames(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `m${i + 1}`)
}

/**
 * Overrides the ordinary values in `memberConfig`. Small files and frequent snapshots let a short run reach more of the
 * code. Fewer heartbeats make it faster.
 */
const testTuning: Partial<ServerConfig> = {
  heartbeatInterval: 200,
  quotaBytes: 256 * 1024 * 1024,
  snapshotEntries: 500,
  journalSegmentBytes: 64 * 1024,
}

/** The configurations of a cluster of `count` members. `tuning` overrides the values in `memberConfig`. */
export function memberConfigs(
  count: number,
  engine: EngineName,
  tuning: Partial<ServerConfig> = testTuning,
): ServerConfig[] {
  const names = memberNames(count)
  return names.map((name) => Object.assign(memberConfig(name, names, engine), tuning))
}

/** The configuration of the member `name`, in a new cluster whose members are `names`. */
function memberConfig(name: string, names: readonly string[], engine: EngineName): ServerConfig {
  return resolveConfig({
    name,
    // The directory is on the simulated disk. No real one can be below /dev/null, so real files are never touched.
    dataDir: `${devNull}/${name}`,
    listenClientUrls: 'http://0.0.0.0:2379',
    advertiseClientUrls: clientUrlOf(name),
    listenPeerUrls: 'http://0.0.0.0:2380',
    initialAdvertisePeerUrls: `http://${name}:2380`,
    initialCluster: names.map((peer) => `${peer}=http://${peer}:2380`).join(),
    initialClusterToken: 'simulation',
    initialClusterState: 'new',
    create: today(),
    insecurePeers: true,
    engine,
    heartbeatInterval: 100,
    electionTimeout: 1000,
    console: 'off',
    quotaBackendBytes: 2 ** 31,
    snapshotCount: 100_000,
    maxRequestBytes: 1536 * 1024,
    // The lowest cost, so that hashing a password is fast.
    bcryptCost: 4,
    logLevel: 'info',
    logFormat: 'text',
  })
}
