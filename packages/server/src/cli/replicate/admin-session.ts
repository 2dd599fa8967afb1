// Connects the `synod replicate` commands to the members of a program that uses the library's `replicate()`.

import { Rejected, Unknown } from 'synod/internal/core'
import type { FileImport } from 'synod/internal/libsql/admin'
import { connectAdmin, type AdminConnection } from 'synod/internal/replicate/admin'
import { parseAddresses } from '../../config/addresses.ts'
import { CommandError, exitCodes, messageOf, UsageError } from '../../base/exit.ts'
import { parseTime } from '../../config/options.ts'
import { clientTlsOf, type ClientTlsOptions } from '../../tls/client-tls.ts'
import { printWarning } from '../../terminal/output.ts'
import { secretsOf, type SecretOptions } from './admin-secrets.ts'
import { runLongOperation, type LongOperation } from './long-operation.ts'

export interface AdminOptions extends ClientTlsOptions, SecretOptions {
  readonly endpoints: string
  readonly dialTimeout: string
  readonly json?: boolean
}

const adviceIfNoneResponds =
  '--endpoints must name the `clients` address of a running member, which `serve` has from --clients-listen. ' +
  'For its HTTP port, use --url with `sql`, `status` or `stop-statement`. ' +
  'If the member has a `secret`, pass that in --secret-file or SYNOD_SECRET. ' +
  "If it has certificates, pass a member's ca.crt, peer.crt and peer.key as --cacert, --cert and --key."

/** The connections to the members that responded: at least one. Members that are ready come first. */
export type Connections = readonly [AdminConnection, ...AdminConnection[]]

/** Runs one command with connections to the members in `--endpoints`, and always closes them. */
export async function withMembers<Result>(
  options: AdminOptions,
  use: (members: Connections) => Promise<Result>,
): Promise<Result> {
  const tls = tlsOf(options)
  const secrets = secretsOf(options, tls !== undefined)
  const timeout = parseTime(options.dialTimeout)
  if (timeout === 0) throw new UsageError('--dial-timeout must be greater than 0')

  // Connect to all endpoints at once. It is enough if some of them respond.
  const attempts = await Promise.allSettled(
    addressesOf(options, (secrets ?? tls) !== undefined).map(async (address) =>
      connectAdmin(address, { secrets, tls, timeout }),
    ),
  )
  const members = attempts.filter((attempt) => attempt.status === 'fulfilled').map(({ value }) => value)
  const failures = attempts
    .filter((attempt) => attempt.status === 'rejected')
    .map((attempt) => messageOf(attempt.reason))

  try {
    const readyFirst = [...members.filter(isReady), ...members.filter((member) => !isReady(member))]
    const [first, ...others] = readyFirst
    if (first === undefined) throw new CommandError([...failures, adviceIfNoneResponds].join('\n'))
    if (others.some(({ cluster }) => cluster !== first.cluster)) {
      const found = members.map(({ status, cluster }) => `${status.member} in ${cluster}`)
      throw new CommandError(`--endpoints names members of different clusters: ${found.join(', ')}`)
    }

    for (const failure of failures) printWarning(failure)
    return await use([first, ...others])
  } catch (error) {
    // These are the library's errors for a failed call. As a `CommandError`, they are printed as a plain message.
    if (!(error instanceof Rejected || error instanceof Unknown)) throw error
    throw new CommandError(error.message, exitCodes.failed, { cause: error })
  } finally {
    for (const member of members) member.close()
  }
}

/** Like `runLongOperation`, but Ctrl-C also closes the connections, so that the calls in flight fail. */
export async function runUntilCtrlC<Result>(
  members: Connections,
  consequence: string,
  work: (operation: LongOperation) => Promise<Result>,
): Promise<Result> {
  return runLongOperation(consequence, async (operation) => {
    operation.signal.addEventListener('abort', () => {
      for (const member of members) member.close()
    })
    return work(operation)
  })
}

/** Whether the member reported no problem when the connection was opened. */
export function isReady({ status }: AdminConnection): boolean {
  return status.problem === undefined
}

/** The credentials among the flags, as the options of a member. */
export function credentialsOf(options: ClientTlsOptions & SecretOptions): Pick<FileImport['config'], 'tls' | 'secret'> {
  const tls = tlsOf(options)
  const secret = secretsOf(options, tls !== undefined)
  return secret === undefined ? { tls } : { secret }
}

/** The contents of the TLS files, or undefined if none are given. */
function tlsOf(options: ClientTlsOptions): Record<'ca' | 'cert' | 'key', string> | undefined {
  const tls = clientTlsOf(options)
  if (tls === undefined) return undefined
  const { ca, cert, key } = tls
  if (ca === undefined || cert === undefined || key === undefined)
    throw new UsageError("TLS needs all of --cacert, --cert and --key, with a member's certificate")
  return { ca, cert, key }
}

/** The endpoints as host:port. Throws for an https URL without credentials, and for an http URL with them. */
function addressesOf({ endpoints }: AdminOptions, hasTls: boolean): string[] {
  const defaultScheme = hasTls ? 'https' : 'http'
  return parseAddresses(endpoints, '--endpoints', defaultScheme).map(({ url, secure }) => {
    if (secure !== hasTls) {
      const mismatch = secure
        ? 'needs --cacert, --cert and --key, or a secret'
        : 'is plaintext, but certificates or a secret are given'
      throw new UsageError(`--endpoints: ${url} ${mismatch}`)
    }
    return url.replace(/^https?:\/\//, '')
  })
}
