import type { Command } from 'commander'
import type { ClientOptions } from '../client.ts'
import type { StartOptions } from '../../config/start-settings.ts'
import { exitCodes } from '../../base/exit.ts'
import { printJson, printLine } from '../../terminal/output.ts'
import { checkCertificates, checkKey } from './certificates.ts'
import { checkCluster } from './cluster/check-cluster.ts'
import { readEtcdDeployment } from './etcd/read-deployment.ts'
import { checkEtcdSettings, type CheckedSettings } from './etcd/settings.ts'
import type { Finding } from './finding.ts'
import { checkMachine } from './machine.ts'

export interface DoctorOptions extends StartOptions, ClientOptions {
  /** Certificate files to check in addition to those in the settings. */
  readonly certificates?: string
  /** A file that configures an etcd member. */
  readonly etcd?: string
}

/** Which groups of checks the user has asked for. */
export interface Asked {
  readonly machine: boolean
  readonly cluster: boolean
}

/** Matches the names of the options that are paths of certificates, such as `cacert` and `peerTrustedCaFile`. */
const certificateOptionPattern = /^(?:cacert|cert|(?:peer)?(?:cert|trustedCa)File)$/i
/** The same for private keys. */
const keyOptionPattern = /^(?:key|keyFile|peerKeyFile)$/

/**
 * `synod doctor`: runs all requested checks without changing anything. Exits with 1 if there is a problem.
 * `readConfigFile` is needed only with `--etcd`: it completes a command's options from its `--config-file`.
 */
export async function doctor(
  options: DoctorOptions,
  asked: Asked,
  readConfigFile: (command: Command) => Promise<void>,
): Promise<number> {
  // With --etcd, the doctor examines an etcd member. `etcd` describes it, as read from the file that starts it.
  const etcd = options.etcd === undefined ? undefined : { ...readEtcdDeployment(options.etcd), file: options.etcd }

  // The member's settings are this command's own flags, or with --etcd, those of etcd. In that case, each setting that
  // Synod would refuse is a finding, and `memberOptions` is undefined if the rest are too incomplete to use.
  let settings: CheckedSettings = { findings: [], options }
  if (etcd !== undefined) settings = await checkEtcdSettings(etcd.file, etcd, readConfigFile)
  const { findings, options: memberOptions } = settings

  const wantsMachineChecks = asked.machine || etcd !== undefined
  if (wantsMachineChecks && memberOptions !== undefined) findings.push(...(await checkMachine(memberOptions, etcd)))

  findings.push(...checkTlsFiles(options, memberOptions))

  if (asked.cluster) findings.push(...(await checkCluster(options)))

  printFindings(findings, options.json === true)
  return findings.some(({ status }) => status === 'problem') ? exitCodes.failed : exitCodes.ok
}

/** Checks every certificate and key that the member's settings, the client's flags or `--certificates` name. */
function checkTlsFiles(options: DoctorOptions, memberOptions: StartOptions | undefined): Finding[] {
  const { cacert, cert, key } = options
  const allOptions = { ...memberOptions, cacert, cert, key }
  const additional = (options.certificates?.split(',') ?? []).map((file) => ['--certificates', file.trim()] as const)
  const certificateFiles = [...filesOf(allOptions, certificateOptionPattern), ...additional]

  return [
    ...certificateFiles.flatMap(([flag, file]) => checkCertificates(flag, file, Date.now())),
    ...filesOf(allOptions, keyOptionPattern).map(([flag, file]) => checkKey(flag, file)),
  ]
}

/** Returns a pair of flag and path, such as `['--key-file', 'a.key']`, for each option whose name matches `names`. */
function filesOf(options: object, names: RegExp): [string, string][] {
  return Object.entries(options).flatMap(([name, value]): [string, string][] => {
    const flag = `--${name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`
    return names.test(name) && typeof value === 'string' ? [[flag, value]] : []
  })
}

function printFindings(findings: readonly Finding[], asJson: boolean): void {
  const count = (status: Finding['status']): number => findings.filter((finding) => finding.status === status).length
  const problems = count('problem')
  const warnings = count('warning')
  if (asJson) {
    printJson({ problems, warnings, checks: findings })
    return
  }

  const width = findings.reduce((most, { check }) => Math.max(most, check.length), 0)
  for (const { status, check, found, advice } of findings) {
    printLine(`${status.padEnd(7)}  ${check.padEnd(width)}  ${found}${advice === undefined ? '' : ` -> ${advice}`}`)
  }
  printLine(`${counted(findings.length, 'check')}: ${counted(problems, 'problem')}, ${counted(warnings, 'warning')}`)
}

function counted(count: number, what: string): string {
  return `${count} ${what}${count === 1 ? '' : 's'}`
}
