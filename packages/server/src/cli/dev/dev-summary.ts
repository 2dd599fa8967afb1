import { join } from 'node:path'
import { faultModels } from 'synod/internal/assembly/names'
import type { Address } from '../../config/addresses.ts'
import type { DevCertificates } from './dev-certificates.ts'
import { hexadecimal } from '../../base/identity.ts'
import type { MemberProcess } from './member-process.ts'
import { exportCommand, invocation, isForCmd } from '../../base/shell.ts'
import { table } from '../../terminal/output.ts'
import type { DevOptions } from './dev-options.ts'

// The summary that `synod cluster dev` prints once its cluster serves clients.

/** The default port of the client commands. */
const defaultPort = 2379

/** One of the cluster's initial members. */
export interface DevMember {
  readonly child: MemberProcess
  readonly id: bigint
  /** Where the member serves clients. */
  readonly client: Address
}

/** The members' client addresses, as a value for `--endpoints`. */
export function endpointsOf(members: readonly DevMember[]): string {
  return members.map(({ client }) => `127.0.0.1:${client.port}`).join(',')
}

/** The table of members, and some commands to try. `leader` is the leader's name. */
export function summaryLines(
  options: DevOptions,
  members: readonly DevMember[],
  leader: string,
  tlsCertificates: DevCertificates | undefined,
): string[] {
  // The engine's word for its leader, such as "primary" for PBFT.
  const leaderWord = faultModels[options.engine].terms.leader
  const rows = members.map(({ child, id, client }) => [
    `  ${child.name}`,
    client.url,
    hexadecimal(id),
    `pid ${child.pid ?? '?'}`,
    child.name === leader ? leaderWord : '',
  ])
  const lines = [`\n${table(rows)}\n`]

  const [firstMember] = members
  if (firstMember !== undefined && options['console'] !== 'off')
    lines.push(`Web console: ${firstMember.client.url}/console/\n`)

  lines.push('Try, in another terminal:')
  for (const command of exampleCommands(options, members, tlsCertificates)) lines.push(`  ${command}`)
  lines.push(`Logs are in ${join(options.dataDir, '*.log')}. Ctrl-C stops the cluster; its data stays.\n`)
  return lines
}

function exampleCommands(
  { basePort }: DevOptions,
  members: readonly DevMember[],
  tlsCertificates: DevCertificates | undefined,
): string[] {
  const endpoints = endpointsOf(members)
  // With the default port, `put` and `get` find the cluster without a flag.
  const endpointsFlag = basePort === defaultPort ? '' : ` --endpoints 127.0.0.1:${basePort}`

  const urls = members.map(({ client }) => client.url).join(',')
  const etcdctlEndpoints = tlsCertificates === undefined ? endpoints : `${urls}${tlsCertificates.clientFlags}`
  // Only etcdctl before 3.4 needs the variable, and cmd.exe cannot set one for a single command.
  const etcdctl = isForCmd() ? 'etcdctl' : 'ETCDCTL_API=3 etcdctl'

  return [
    exportCommand('SYNOD_ENDPOINTS', endpoints),
    ...(tlsCertificates?.exports ?? []),
    `${invocation()} put greeting hello${endpointsFlag}`,
    `${invocation()} get greeting${endpointsFlag}`,
    `${invocation()} status --endpoints ${endpoints}`,
    `${etcdctl} --endpoints ${etcdctlEndpoints} get greeting`,
  ]
}
