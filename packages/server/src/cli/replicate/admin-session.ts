// Connects the `synod replicate` commands to the members of a program that uses the library's `replicate()`.

import { Rejected, Unknown } from 'synod/internal/core'
import { connectAdmin, type AdminConnection } from 'synod/internal/replicate/admin'
import { parseAddresses } from '../../config/addresses.ts'
import { CommandError, exitCodes, messageOf, UsageError } from '../../base/exit.ts'
import { parseTime } from '../../config/options.ts'
import { clientTlsOf, type ClientTlsOptions } from '../../tls/client-tls.ts'
import { printWarning } from '../../terminal/output.ts'

export interface AdminOptions extends ClientTlsOptions {
  readonly endpoints: string
  readonly dialTimeout: string
  readonly json?: boolean
}

const advice =
  '--endpoints must name the `clients` address of a running member of replicate(). ' +
  "If it uses TLS, pass a member's ca.crt, peer.crt and peer.key as --cacert, --cert and --key."

/** The endpoints that responded. Those that are ready come first. */
export type Connections = readonly [AdminConnection, ...AdminConnection[]]

/** Runs one command with connections to the members in `--endpoints`, and always closes them. */
export async function withMembers<Result>(
  options: AdminOptions,
  use: (members: Connections) => Promise<Result>,
): Promise<Result> {
  const tls = tlsOf(options)
  const timeout = parseTime(options.dialTimeout)
  if (timeout === 0) throw new UsageError('--dial-timeout must be greater than 0')

  const attempts = await Promise.allSettled(
    addressesOf(options, tls !== undefined).map(async (address) => connectAdmin(address, { tls, timeout })),
  )
  const members = attempts.flatMap((attempt) => (attempt.status === 'fulfilled' ? attempt.value : []))
  const failures = attempts.flatMap((attempt) => (attempt.status === 'rejected' ? messageOf(attempt.reason) : []))

  try {
    const [first, ...others] = members.toSorted((a, b) => Number(isReady(b)) - Number(isReady(a)))
    if (first === undefined) throw new CommandError([...failures, advice].join('\n'))
    if (others.some(({ cluster }) => cluster !== first.cluster)) {
      const found = members.map(({ status, cluster }) => `${status.member} in ${cluster}`)
      throw new CommandError(`--endpoints names members of different clusters: ${found.join(', ')}`)
    }

    for (const failure of failures) printWarning(failure)
    return await use([first, ...others])
  } catch (error) {
    if (!(error instanceof Rejected || error instanceof Unknown)) throw error
    throw new CommandError(error.message, exitCodes.failed, { cause: error })
  } finally {
    for (const member of members) member.close()
  }
}

export function isReady({ status }: AdminConnection): boolean {
  return status.problem === undefined
}

/** The contents of the TLS files, or undefined if none are given. */
function tlsOf(options: AdminOptions): Record<'ca' | 'cert' | 'key', string> | undefined {
  const tls = clientTlsOf(options)
  if (tls === undefined) return undefined
  const { ca, cert, key } = tls
  if (ca === undefined || cert === undefined || key === undefined)
    throw new UsageError("TLS needs all of --cacert, --cert and --key, with a member's certificate")
  return { ca, cert, key }
}

/** The endpoints as host:port. Throws if a URL's scheme contradicts the presence of certificates. */
function addressesOf({ endpoints }: AdminOptions, hasTls: boolean): string[] {
  return parseAddresses(endpoints, '--endpoints', hasTls ? 'https' : 'http').map(({ url, secure }) => {
    if (secure === hasTls) return url.replace(/^https?:\/\//, '')
    throw new UsageError(
      `--endpoints: ${url} ${secure ? 'needs --cacert, --cert and --key' : 'is plaintext, but certificates are given'}`,
    )
  })
}
