import { Cluster, ClusterReplaced, Compacted, LeaseLost, Rejected, Unknown } from '@synod/client/internal/cluster'
import type { ChangeOptions, Credentials, Endpoint } from '@synod/client/internal/cluster'
import type { ProtoReader, ProtoWriter } from 'synod/internal/wire'
import { errors } from 'synod/internal/store'
import { parseAddresses } from '../config/addresses.ts'
import { CommandError, exitCodes, UsageError } from '../base/exit.ts'
import { parseTime } from '../config/options.ts'
import { clientTlsOf } from '../tls/client-tls.ts'
import type { ClientTlsOptions } from '../tls/client-tls.ts'
import { reader as outputReader } from '../terminal/output.ts'
import { withPassword } from './auth/password-input.ts'
import type { UserOptions } from './auth/password-input.ts'

export interface ClientOptions extends ClientTlsOptions, UserOptions {
  readonly endpoints: string
  /** How error messages name `endpoints`. Defaults to `--endpoints`. */
  readonly endpointsName?: string
  readonly commandTimeout: string
  readonly json?: boolean
}

/**
 * A client for the cluster that a command's flags name. Commands get one through `withClient`.
 *
 * The base class does the networking. Its `change` sends a write to any endpoint, and its `changeAt` to a given one.
 *
 * Both are overridden here only to record a successful write, which matters for the exit code. If a command cannot
 * print its result, as when a pipe was closed, it normally exits with the code for "not applied". After a successful
 * write that would be false, so the handler for output errors first looks at `hasWrittenToCluster`.
 */
export class Client extends Cluster {
  constructor(options: ClientOptions) {
    const tls = clientTlsOf(options)
    const user = credentialsOf(options)
    const { endpointsName = '--endpoints' } = options

    // Certificates imply TLS.
    const endpoints = parseAddresses(options.endpoints, endpointsName, tls === undefined ? 'http' : 'https')
    const plaintextEndpoint = endpoints.find(({ secure }) => !secure)
    if (tls !== undefined && plaintextEndpoint !== undefined) {
      throw new UsageError(
        `${endpointsName}: ${plaintextEndpoint.url} is plaintext, and certificates are given: use https://, or omit the certificates`,
      )
    }

    super({ endpoints, tls, user, timeout: parseTime(options.commandTimeout) })
    // From now on, all calls together must finish within the command timeout.
    this.startClock()
  }

  override async change<Answer>(
    path: string,
    write: (out: ProtoWriter) => void,
    read: (input: ProtoReader) => Answer,
    options?: ChangeOptions,
  ): Promise<Answer> {
    const answer = await super.change(path, write, read, options)
    outputReader.hasWrittenToCluster = true
    return answer
  }

  override async changeAt<Answer>(
    endpoint: Endpoint,
    path: string,
    write: (out: ProtoWriter) => void,
    read: (input: ProtoReader) => Answer,
    options?: ChangeOptions,
  ): Promise<Answer> {
    const answer = await super.changeAt(endpoint, path, write, read, options)
    outputReader.hasWrittenToCluster = true
    return answer
  }
}

/** Reads `--user` and `--password`. Returns undefined if no user is given. */
export function credentialsOf({ user, password }: UserOptions): Credentials | undefined {
  // SYNOD_PASSWORD may be set for other commands, so a password without a user is not an error.
  if (user === undefined) return undefined

  // With a separate password, all of `--user` is the name, even if it contains a colon.
  const credentials = password === undefined ? splitAtColon(user) : { name: user, password }
  if (credentials === undefined || credentials.name === '')
    throw new UsageError('--user: expected name:password, or a name with the password in --password or SYNOD_PASSWORD')
  return credentials
}

/** Splits `name:password`. Returns undefined if there is no colon. */
function splitAtColon(text: string): Credentials | undefined {
  const colon = text.indexOf(':')
  return colon < 0 ? undefined : { name: text.slice(0, colon), password: text.slice(colon + 1) }
}

/** Whether the error is a member's demand for a login. */
export function isLoginRequired(error: string | undefined): boolean {
  return error?.includes(errors.noUser.message) === true
}

/** Runs one command with a client, and always closes the client. */
export async function withClient<Result>(
  options: ClientOptions,
  use: (client: Client) => Promise<Result>,
): Promise<Result> {
  return useClient(new Client(await withPassword(options)), use)
}

/** Like `withClient`, for an existing client. */
export async function useClient<Used extends Client, Result>(
  client: Used,
  use: (client: Used) => Promise<Result>,
): Promise<Result> {
  try {
    return await use(client)
  } catch (error) {
    throw asCommandError(error)
  } finally {
    client.close()
  }
}

/** Whether every endpoint refused the connection. The error's message has one line for each endpoint. */
export function isRefusedEverywhere({ message }: Error): boolean {
  return message.split('\n').every((failure) => failure.includes('ECONNREFUSED'))
}

/** Converts the client library's errors to a message and an exit code. Any other error is returned unchanged. */
function asCommandError(error: unknown): unknown {
  // A write got no response, so it may or may not have been applied.
  if (error instanceof Unknown) return new CommandError(error.message, exitCodes.unknown, { cause: error })
  if (error instanceof ClusterReplaced) return new CommandError(`${error.message}. Read the keys again`)
  // Suggest the oldest revision that can still be read.
  if (error instanceof Compacted) return new CommandError(`${error.message} (--rev ${error.oldest})`)
  if (error instanceof LeaseLost) return new CommandError(error.message)
  if (!(error instanceof Rejected)) return error

  // The request was certainly not applied.
  const hint = isRefusedEverywhere(error)
    ? '\nIs it running? Check --endpoints. `synod cluster dev` starts a local cluster, and `synod start` starts one member.'
    : ''
  return new CommandError(`${error.message}${hint}`, exitCodes.failed, { cause: error })
}
