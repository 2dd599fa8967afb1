import { Rejected, Unknown } from '@synod/client/internal/cluster'
import { parseAddresses } from '../../config/addresses.ts'
import { UsageError } from '../../base/exit.ts'
import { withPassword } from '../auth/password-input.ts'
import { isRefusedEverywhere } from '../client.ts'
import type { ClientOptions } from '../client.ts'

/** The options of `synod make-mirror` and `synod compare`, which connect to a second cluster: the destination. */
export interface DestinationOptions extends ClientOptions {
  readonly destCacert?: string
  readonly destCert?: string
  readonly destKey?: string
  readonly destInsecureSkipTlsVerify?: boolean
  readonly destUser?: string
  readonly destPassword?: string
}

/**
 * Builds the options for a client of the destination from its address and the `--dest-*` flags. Of the source's options
 * it takes only the timeout, so that the source's credentials are never sent to the destination.
 */
export async function destinationOptions(destination: string, options: DestinationOptions): Promise<ClientOptions> {
  // What error messages call the address, in place of "--endpoints".
  const endpointsName = '<destination>'

  // Parse the address only to reject an invalid one now, before the user is prompted for a password.
  parseAddresses(destination, endpointsName)

  const { destUser, destPassword } = options
  const login = await withPassword({
    ...(destUser === undefined ? {} : { user: destUser }),
    ...(destPassword === undefined ? {} : { password: destPassword }),
  })

  // If the password was given separately, `--dest-user` is just a name. Otherwise it must contain the password too.
  const anyName = /./
  const nameAndPassword = /^[^:]+:/
  const userPattern = login.password === undefined ? nameAndPassword : anyName
  if (destUser !== undefined && !userPattern.test(destUser)) {
    throw new UsageError(
      '--dest-user: expected name:password, or a name with the password in --dest-password or SYNOD_DEST_PASSWORD',
    )
  }

  return {
    ...login,
    endpoints: destination,
    endpointsName,
    commandTimeout: options.commandTimeout,
    cacert: options.destCacert,
    cert: options.destCert,
    key: options.destKey,
    insecureSkipTlsVerify: options.destInsecureSkipTlsVerify,
    // Error messages then name `--dest-cert` instead of `--cert`, and so on.
    flagPrefix: '--dest-',
  }
}

/**
 * Rewrites the message of a failed call to the destination: it begins with "destination:", and its advice names the
 * destination's flags instead of the source's. Returns the same error, for the caller to throw.
 */
export function atDestination(error: unknown): unknown {
  if (!(error instanceof Rejected || error instanceof Unknown)) return error
  error.message = `destination: ${error.message.replaceAll('--cacert', '--dest-cacert')}${hintFor(error)}`
  return error
}

function hintFor(error: Rejected | Unknown): string {
  if (error.message.includes('user name is empty'))
    return '\nLog in with --dest-user, or with --dest-cert and --dest-key.'
  return isRefusedEverywhere(error) ? '\nIs it running? Check the <destination> argument.' : ''
}
