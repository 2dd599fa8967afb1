import { Code, GrpcError } from 'synod/internal/grpc'
import { ProtoReader, ProtoWriter, WireError } from 'synod/internal/wire'
import type { Endpoint } from './endpoint.ts'
import { firstResponse, keepAlivePath } from './first-response.ts'
import { isTokenRefusal, type Login } from './login.ts'
import type { Members } from './members.ts'
import { unlessAborted } from './unless-aborted.ts'

/** One RPC. */
export interface Call<Answer> {
  readonly path: string
  /** Encodes the request. */
  readonly write: (out: ProtoWriter) => void
  /** Decodes the response. */
  readonly read: (input: ProtoReader) => Answer
  readonly metadata?: Readonly<Record<string, string>> | undefined
  readonly signal?: AbortSignal | undefined
}

/** Sends calls to single members, and handles the login that they need. It never fails over to another member. */
export class Sender {
  private readonly members: Members
  private readonly login: Login
  private readonly writer = new ProtoWriter()

  constructor(members: Members, login: Login) {
    this.members = members
    this.login = login
  }

  /** Sends a call, and decodes the response. If the member refuses the token, it logs in again and resends once. */
  async send<Answer>(endpoint: Endpoint, call: Call<Answer>, timeout: number): Promise<Answer> {
    const { path, write, metadata = {}, signal } = call
    const deadline = performance.now() + timeout
    // A time limit must be positive, even if the deadline has just passed.
    const timeLeft = (): number => Math.max(1, deadline - performance.now())

    let sentToken: string | undefined
    const attempt = async (): Promise<Uint8Array> => {
      const channel = this.members.connection(endpoint)
      await unlessAborted(this.login.ensureLoggedIn(channel, timeLeft()), signal)
      sentToken = this.login.token

      write(this.writer.reset())
      const options = { timeout: timeLeft(), metadata, signal }
      // A lease renewal is a streaming RPC, of which only the first response is needed.
      if (path === keepAlivePath) return firstResponse(channel, path, this.writer.finish(), options)
      return channel.unary(path, this.writer.finish(), options)
    }

    let response: Uint8Array
    try {
      response = await attempt()
    } catch (error) {
      if (!(error instanceof GrpcError && isTokenRefusal(error.message))) throw error
      // Discard only the token that was sent, and not a newer one that a concurrent call has obtained meanwhile.
      const canLogInAgain = this.login.discardToken(sentToken)
      if (!canLogInAgain) throw error

      // The member rejected the token before it acted on the request, so resending is safe.
      response = await attempt()
    }
    return decode(response, call)
  }
}

/** Throws a `GrpcError` if the response is malformed. */
function decode<Answer>(response: Uint8Array, { path, read }: Call<Answer>): Answer {
  try {
    return read(new ProtoReader(response))
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    const mayHaveBeenSent = true
    throw new GrpcError(Code.internal, `cannot decode the response to ${path}: ${error.message}`, mayHaveBeenSent)
  }
}
