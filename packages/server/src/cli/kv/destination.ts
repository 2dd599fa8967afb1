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

/** The destination's client options. The source's credentials are never sent there. */
export async function destinationOptions(destination: string, options: DestinationOptions): Promise<ClientOptions> {
  const endpointsName = '<destination>'
  // Reject an invalid address before prompting for a password.
  parseAddresses(destination, endpointsName)

  const { destUser, destPassword } = options
  const login = await withPassword({
    ...(destUser === undefined ? {} : { user: destUser }),
    ...(destPassword === undefined ? {} : { password: destPassword }),
  })
  // Without a separate password, the user must be `name:password`. With one, any name will do unless it is empty.
  const userPattern = login.password === undefined ? /^[^:]+:/ : /./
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
    flagPrefix: '--dest-',
  }
}

/** Makes the error of a call to the destination say so, and name the destination's flags instead of the source's. */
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
