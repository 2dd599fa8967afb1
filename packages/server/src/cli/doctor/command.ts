import type { Command } from 'commander'
import type { ClientOptions } from '../client.ts'
import type { StartOptions } from '../../config/start-settings.ts'
import { exitCodes } from '../../base/exit.ts'
import { printJson, printLine } from '../../terminal/output.ts'
import { checkCertificates, checkKey } from './certificates.ts'
import { checkCluster } from './cluster.ts'
import { readEtcdDeployment } from './etcd/read-deployment.ts'
import { checkEtcdSettings } from './etcd/settings.ts'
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

/** The names of the options that are paths of certificates, and of private keys. */
const certificateOptions = /^(?:cacert|cert|(?:peer)?(?:cert|trustedCa)File)$/i
const keyOptions = /^(?:key|keyFile|peerKeyFile)$/

/**
 * `synod doctor`: runs all requested checks without changing anything. Exits with 1 if there is a problem.
 * `readConfigFile` is needed only with `--etcd`: it completes a command's options from its `--config-file`.
 */
export async function doctor(
  options: DoctorOptions,
  asked: Asked,
  readConfigFile: (command: Command) => Promise<void>,
): Promise<number> {
  // With --etcd, the member's settings come from etcd's deployment. They are undefined if they cannot be resolved.
  const etcd = options.etcd === undefined ? undefined : { ...readEtcdDeployment(options.etcd), file: options.etcd }
  const findings: Finding[] = []
  let memberOptions: StartOptions | undefined = options
  if (etcd !== undefined) {
    const checked = await checkEtcdSettings(etcd.file, etcd, readConfigFile)
    findings.push(...checked.findings)
    memberOptions = checked.options
  }

  if (memberOptions !== undefined && (asked.machine || etcd !== undefined))
    findings.push(...(await checkMachine(memberOptions, etcd)))

  // Check every certificate and key that the member's or the client's settings name.
  const { cacert, cert, key } = options
  const files = { ...memberOptions, cacert, cert, key }
  const additional = (options.certificates?.split(',') ?? []).map((file) => ['--certificates', file.trim()] as const)
  for (const [flag, file] of [...filesOf(files, certificateOptions), ...additional])
    findings.push(...checkCertificates(flag, file, Date.now()))
  for (const [flag, file] of filesOf(files, keyOptions)) findings.push(checkKey(flag, file))

  if (asked.cluster) findings.push(...(await checkCluster(options)))

  printFindings(findings, options.json === true)
  return findings.some(({ status }) => status === 'problem') ? exitCodes.failed : exitCodes.ok
}

/** The flag and path of each given option whose name matches. */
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
