import { explained, Rejected } from '@synod/client/internal/cluster'
import type { Credentials, Endpoint } from '@synod/client/internal/cluster'
import { isInstance } from 'synod/internal/core'
import type { ProtoReader, ProtoWriter } from 'synod/internal/wire'
import { Code, GrpcError, startTimeout } from 'synod/internal/grpc'
import { errors } from 'synod/internal/store'
import { rpc } from '../proto/codec.ts'
import { Client, credentialsOf, useClient } from './client.ts'
import type { ClientOptions } from './client.ts'
import { withPassword } from './auth/password-input.ts'

/** gRPC metadata: the headers of a call. */
type Metadata = Readonly<Record<string, string>>

/** Lets a member respond from its own state, without confirming with a quorum that it is current. etcd ignores it. */
export const acceptStale: Metadata = { 'synod-serializable': 'true' }
/** Makes a member without a leader refuse the call immediately. */
export const requireLeader: Metadata = { hasleader: 'true' }

/** How long a member has to respond before the next one is asked too. */
const headStartMs = 1000

/**
 * A read-only client that works even if the cluster has no quorum, for commands such as `synod status`. It differs from
 * an ordinary `Client` in two ways:
 *
 * - An ordinary login is a write to the replicated log, which needs a quorum. This client instead logs in at each
 *   member separately, and that member checks the password against its own copy of the users.
 * - Each call has the whole command timeout, so that a frozen member does not use up the time of the others.
 *
 * A call is described by three arguments: the method's path, a function that writes the request, and one that reads the
 * response. `rpc(...)` returns those three, ready to be spread.
 */
export class LocalClient extends Client {
  private readonly credentials: Credentials | undefined
  /** Each member's login, by its URL. */
  private readonly logins = new Map<string, Promise<Metadata>>()

  constructor(options: ClientOptions) {
    // Hide the user from the base class, which would log in through the log.
    const { user: _user, ...anonymous } = options
    super(anonymous)
    this.credentials = credentialsOf(options)
    // By default all calls share one deadline, the command timeout. This gives each call that much time of its own.
    this.stopClock()
  }

  /**
   * Returns the metadata that identifies the user to this member. It is empty without a user, or if authentication is
   * disabled. Rejects with a `GrpcError`.
   */
  async logIn(endpoint: Endpoint): Promise<Metadata> {
    const { credentials } = this
    if (credentials === undefined) return {}

    try {
      const call = rpc('/etcdserverpb.Auth/Authenticate', credentials)
      const defaultTimeout = undefined
      const { token } = await super.askOne(endpoint, ...call, defaultTimeout, acceptStale)
      return { token }
    } catch (error) {
      if (error instanceof GrpcError && error.message === errors.authOff.message) return {}
      throw error
    }
  }

  /** Logs in at the endpoint on first use, and sends the call with that member's token. */
  override async askOne<Answer>(
    endpoint: Endpoint,
    path: string,
    write: (out: ProtoWriter) => void,
    read: (input: ProtoReader) => Answer,
    timeout?: number,
    metadata: Metadata = {},
  ): Promise<Answer> {
    const login = this.logins.get(endpoint.url) ?? this.logIn(endpoint)
    this.logins.set(endpoint.url, login)

    const userMetadata = await login
    return super.askOne(endpoint, path, write, read, timeout, { ...acceptStale, ...userMetadata, ...metadata })
  }

  /** Like `askOne`, but takes the response of whichever endpoint gives one first. */
  override async ask<Answer>(
    path: string,
    write: (out: ProtoWriter) => void,
    read: (input: ProtoReader) => Answer,
  ): Promise<Answer> {
    return this.firstResponse(async (endpoint) => this.askOne(endpoint, path, write, read))
  }

  /** Whether a server responds there at all. This needs neither a user nor a quorum. */
  async isRunning(endpoint: Endpoint): Promise<boolean> {
    try {
      await super.askOne(endpoint, ...rpc('/grpc.health.v1.Health/Check'))
      return true
    } catch (error) {
      const { trailers, message } = grpcErrorOnly(error)
      // A gRPC status comes only from a server, and a failed TLS handshake also shows that one is there.
      return trailers.has('grpc-status') || /TLS|SSL|certificate/.test(message)
    }
  }

  /**
   * Returns the first successful response. The next endpoint is asked when the earlier ones have failed or have used up
   * their head start, but a late response from them still counts. If all fail, rejects with a `Rejected`.
   */
  async firstResponse<Answer>(ask: (endpoint: Endpoint) => Promise<Answer>): Promise<Answer> {
    const attempts: Promise<Answer>[] = []
    for (const endpoint of this.endpoints) {
      attempts.push(ask(endpoint))
      if (await anySucceedsWithinHeadStart(attempts)) break
    }

    try {
      return await Promise.any(attempts)
    } catch (error) {
      if (!isInstance(error, AggregateError)) throw error
      throw combineFailures(this.endpoints, error.errors.map(grpcErrorOnly))
    }
  }
}

/** Like `withClient`, with a `LocalClient`. */
export async function withLocalClient<Result>(
  options: ClientOptions,
  use: (client: LocalClient) => Promise<Result>,
): Promise<Result> {
  return useClient(new LocalClient(await withPassword(options)), use)
}

/** For `catch`: returns the failure of a call, and rethrows anything else. */
export function grpcErrorOnly(error: unknown): GrpcError {
  if (error instanceof GrpcError) return error
  throw error
}

/** Resolves with true once an attempt succeeds, and with false if all fail or `headStartMs` passes first. */
async function anySucceedsWithinHeadStart(attempts: readonly Promise<unknown>[]): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = startTimeout(() => resolve(false), headStartMs)
    const finish = (succeeded: boolean): void => {
      clearTimeout(timer)
      resolve(succeeded)
    }
    Promise.any(attempts).then(
      () => finish(true),
      () => finish(false),
    )
  })
}

/**
 * Makes one error from the failures of all endpoints, which are in the order of `endpoints`. If a member has refused
 * the request itself, as for a wrong password, that is the real cause and is reported alone. A member that is
 * unreachable, too slow or only a learner says nothing about the request.
 */
function combineFailures(endpoints: readonly Endpoint[], failures: readonly GrpcError[]): Rejected {
  const refusal = failures.find(
    ({ code, message }) =>
      code !== Code.unavailable &&
      code !== Code.deadlineExceeded &&
      message !== 'etcdserver: rpc not supported for learner',
  )
  if (refusal !== undefined) return new Rejected(explained(refusal), refusal.code, { cause: refusal })

  const lines = failures.map((failure, i) => `${endpoints[i]?.url}: ${explained(failure)}`)
  return new Rejected(lines.join('\n'), Code.unavailable)
}
