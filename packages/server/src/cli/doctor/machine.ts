import type { Logger } from 'synod/internal/core'
import { findForeignData, type ForeignData } from 'synod/internal/runtime'
import { foreignDataError } from '../../snapshots/foreign-directory.ts'
import { capacityText } from '../cluster/capacity.ts'
import { openCredentials } from '../../tls/open.ts'
import { listenHost } from '../../config/listen-host.ts'
import { peerAddressesOf } from '../../config/server-config.ts'
import { resolveConfig } from '../../config/resolve-config.ts'
import type { ServerConfig } from '../../config/server-config.ts'
import type { StartOptions } from '../../config/start-settings.ts'
import { CommandError, messageOf } from '../../base/exit.ts'
import { memoryHere, quotaOf } from '../../base/memory.ts'
import { checkPeerRevocation } from './certificates.ts'
import { checkContents, checkPermissions } from './directory.ts'
import { inspectDirectory } from './inspect-directory.ts'
import type { DataDirectory } from './inspect-directory.ts'
import { checkSpace, checkSyncs } from './disk.ts'
import { checkEtcdData, checkV2Keys } from './etcd/data.ts'
import type { EtcdDeployment } from './etcd/deployment.ts'
import { estimateImport } from './etcd/import-estimate.ts'
import { ok, problem, warning } from './finding.ts'
import type { Finding } from './finding.ts'
import { checkClock, checkDescriptors } from './operating-system.ts'
import { checkPort } from './ports.ts'

const ignore = (): void => undefined
const silentLogger: Logger = { debug: ignore, info: ignore, warn: ignore, error: ignore }

/**
 * The machine checks of `synod doctor`: whether a member with these settings could run here. It checks the settings,
 * the data directory, the disk, memory, ports and the clock, and stops early at a problem that later checks depend on.
 *
 * `etcd` is given with `--etcd`, when the member is to replace that etcd deployment. It is then no problem if the
 * directory has etcd's data, or if etcd holds the ports.
 */
export async function checkMachine(options: StartOptions, etcd: EtcdDeployment | undefined): Promise<Finding[]> {
  const replacesEtcd = etcd !== undefined
  const clocksAtStart = { wall: Date.now(), monotonic: performance.now() }

  let config: ServerConfig
  try {
    config = resolveConfig(options)
    // Load the TLS files as a starting member would, only to see whether that fails.
    openCredentials(config, silentLogger).close()
  } catch (error) {
    if (!(error instanceof CommandError)) throw error
    return [problem('settings', error.message, 'fix the settings: a member would not start with them')]
  }

  const findings = [
    ok('settings', `member ${config.name}, one of ${config.cluster.members.length} initial members`),
    ...checkPeerRevocation(config.tls.peers),
  ]

  const memory = availableMemory(etcd)
  const quotaBytes = quotaOf(options.quotaBackendBytes, memory)

  // The directory may have "foreign" data, which another program wrote. The data of the etcd to be replaced will be
  // imported, so check whether that can work. Any other foreign data would keep the member from starting.
  const foreign = findForeignData(config.directory)
  const isImport = replacesEtcd && foreign?.kind === 'etcd'
  if (isImport) findings.push(...checkImport(foreign, config, options, memory))
  else if (foreign !== undefined) return [...findings, foreignDataProblem(foreign, config, options)]

  let directory: DataDirectory
  try {
    directory = inspectDirectory(config.directory)
  } catch (error) {
    const found = `${config.directory} cannot be accessed: ${messageOf(error)}`
    return [...findings, problem('directory', found, "run this as the member's user")]
  }

  if (replacesEtcd && foreign === undefined) {
    const advice = "run this on etcd's host, and in etcd's working directory if --data-dir is relative"
    findings.push(warning('data', `${directory.path} has no etcd data to import`, advice))
  }

  const permissions = checkPermissions(directory)
  findings.push(...config.warnings.map((text) => warning('settings', text, 'see docs/operate/production.md')))
  findings.push(permissions)

  // `checkContents` reads a Synod member's files. That needs a usable directory, and one that is not still etcd's.
  const canCheckContents = permissions.status !== 'problem' && !isImport
  if (canCheckContents) findings.push(...(await checkContents(directory, config.engine)))

  // If the directory does not exist yet, its nearest existing ancestor stands in for it in the checks of the disk.
  const { nearestExisting, usedBytes, owner: memberPid } = directory
  return [
    ...findings,
    checkSyncs(nearestExisting, config.heartbeatInterval),
    checkSpace(nearestExisting, usedBytes, quotaBytes),
    ok('memory', capacityText({ ...config, quotaBytes }, memory)),
    checkDescriptors(memberPid),
    ...(await checkPorts(config, memberPid, replacesEtcd)),
    checkClock(clocksAtStart),
  ]
}

/** Checks whether etcd's data fits and can be imported, and says how to import it. */
function checkImport(
  data: ForeignData,
  config: ServerConfig,
  options: StartOptions,
  memory: ReturnType<typeof memoryHere>,
): Finding[] {
  return [
    ...estimateImport(data.path, options.quotaBackendBytes, memory),
    ...checkV2Keys(data.path, options),
    ...checkEtcdData(data, config, options),
  ]
}

/** Reuses the error with which `synod start` would refuse. Its first line is the problem, and the rest is advice. */
function foreignDataProblem(data: ForeignData, config: ServerConfig, options: StartOptions): Finding {
  const [found = '', ...steps] = foreignDataError(config.directory, data, options).message.split('\n')
  return problem('directory', found, steps.join('\n'))
}

/** A member that replaces etcd inherits the memory limit of etcd's unit or container. */
function availableMemory(etcd: EtcdDeployment | undefined): ReturnType<typeof memoryHere> {
  const local = memoryHere()
  return { ...local, machineBytes: Math.min(local.machineBytes, etcd?.memoryBytes ?? Infinity) }
}

/** `memberPid` is the process of the member, if it is already running. */
async function checkPorts(
  config: ServerConfig,
  memberPid: number | undefined,
  replacesEtcd: boolean,
): Promise<Finding[]> {
  const findings: Finding[] = []
  const listeners = {
    '--listen-client-urls': config.clientAddresses,
    '--listen-client-http-urls': config.httpAddresses,
    '--listen-metrics-urls': config.metricsAddresses,
    '--listen-peer-urls': peerAddressesOf(config),
  }
  for (const [flag, addresses] of Object.entries(listeners))
    for (const address of addresses)
      findings.push(await checkPort(flag, { ...address, host: listenHost(address, config) }, memberPid, replacesEtcd))
  return findings
}
