import { GrpcError } from 'synod/internal/grpc'
import type { GrpcChannel } from 'synod/internal/grpc'
import { ProtoReader, ProtoWriter } from 'synod/internal/wire'
import { explained, mayTryAnotherMember } from './member-errors.ts'
import { Rejected } from '../errors.ts'
import { AuthenticatedChannel } from './authenticated-channel.ts'

/** The user name and password that the client authenticates with. */
export interface Credentials {
  readonly name: string
  readonly password: string
}

// Field numbers in etcd's AuthenticateRequest and AuthenticateResponse.
const nameField = 1
const passwordField = 2
const tokenField = 2

/**
 * Matches etcd's errors for a token that has expired, predates a change to the users, or is missing because
 * authentication was disabled at the time of the login.
 */
const outdatedTokenError =
  /invalid auth token|revision of auth store is old|auth revision in header is old|user name is empty/

/** Whether the member refused the call only because of its token, so that it can be resent after a new login. */
export function isTokenRefusal(message: string): boolean {
  return outdatedTokenError.test(message)
}

/** Obtains and keeps the token with which a client's calls are authenticated. The token is valid on all members. */
export class Login {
  private readonly credentials: Credentials | undefined
  /** Undefined before the login. Empty if authentication was disabled at the time of the login. */
  token: string | undefined
  /** The login in progress at each member, which concurrent calls to that member share. */
  private readonly loginsInFlight = new Map<GrpcChannel, Promise<void>>()
  /**
   * A client that searches for a responsive member may be logging in at several at once. The first login that succeeds
   * aborts this controller to cancel the others, and installs a fresh one for the next time.
   */
  private otherLogins = new AbortController()

  constructor(credentials: Credentials | undefined) {
    this.credentials = credentials
  }

  /**
   * Logs in at the member behind `channel`, unless there is already a token or no user is configured. Rejects with
   * `Rejected` if the member refuses the login, and with a `GrpcError` if another member should be tried.
   */
  async ensureLoggedIn(channel: GrpcChannel, timeout: number): Promise<void> {
    const { credentials, loginsInFlight } = this
    if (credentials === undefined || this.token !== undefined) return

    let login = loginsInFlight.get(channel)
    if (login === undefined) {
      login = this.logIn(channel, credentials, timeout).finally(() => loginsInFlight.delete(channel))
      loginsInFlight.set(channel, login)
    }
    await login
  }

  private async logIn(channel: GrpcChannel, { name, password }: Credentials, timeout: number): Promise<void> {
    // `ProtoWriter` fills its buffer from the end, so the last field is written first.
    const out = new ProtoWriter().reset()
    out.text(passwordField, password)
    out.text(nameField, name)

    const { signal } = this.otherLogins
    try {
      const response = await channel.unary('/etcdserverpb.Auth/Authenticate', out.finish(), { timeout, signal })
      this.token = tokenIn(response)
    } catch (error) {
      // A login at another member has succeeded, and canceled this one.
      if (signal.aborted) return
      // If only this member has failed, pass the error on unchanged, so that the caller tries another member.
      if (!(error instanceof GrpcError) || mayTryAnotherMember(error)) throw error

      // Like etcd's clients, continue without a token if authentication is disabled.
      if (error.message !== 'etcdserver: authentication is not enabled')
        throw new Rejected(explained(error), error.code, { cause: error })
      this.token = ''
    }

    this.otherLogins.abort()
    this.otherLogins = new AbortController()
  }

  /**
   * Drops a token that a member has refused, so that the next call logs in again, unless another call has already
   * replaced it. Returns true if a retry is worthwhile, and false if there is no user to log in as.
   */
  discardToken(refused: string | undefined): boolean {
    if (this.token === refused) this.token = undefined
    return this.credentials !== undefined
  }

  /** Wraps the channel so that its calls carry the token. */
  authenticatedChannel(channel: GrpcChannel): GrpcChannel {
    return this.credentials === undefined ? channel : new AuthenticatedChannel(channel, () => this.token ?? '')
  }
}

function tokenIn(response: Uint8Array): string {
  const input = new ProtoReader(response)
  let token = ''
  // `next` returns the next field's number, or 0 at the end of the message.
  for (let field = input.next(); field !== 0; field = input.next()) {
    if (field === tokenField) token = input.text()
    else input.skip()
  }
  return token
}
