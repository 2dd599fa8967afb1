import { Code, GrpcError } from 'synod/internal/grpc'
import type { ChannelTls, GrpcChannel } from 'synod/internal/grpc'
import type { ProtoReader, ProtoWriter } from 'synod/internal/wire'
import { explained, isNoLeader, mayBeApplied, mayTryAnotherMember, requireLeader } from './member-errors.ts'
import { Rejected, Unknown } from '../errors.ts'
import type { WatchStream } from '../watches/watch-stream.ts'
import type { Endpoint } from './endpoint.ts'
import { Hedge } from './hedge.ts'
import { Login } from './login.ts'
import type { Credentials } from './login.ts'
import { Members } from './members.ts'
import type { ReadyEndpoints } from './ready-endpoints.ts'
import { Sender, type Call } from './sender.ts'
import { Timelines } from './timeline.ts'
import { abortedCall } from './unless-aborted.ts'

export interface ClusterOptions {
  readonly endpoints: readonly Endpoint[]
  readonly tls?: ChannelTls | undefined
  readonly user?: Credentials | undefined
  /** The time limit for each call, in milliseconds. */
  readonly timeout: number
}

type Metadata = Readonly<Record<string, string>>

/** Options for a write. */
export interface ChangeOptions {
  readonly metadata?: Metadata
  /** The text after "The outcome is unknown: " in the error. It says what may have happened. */
  readonly unknown?: string
  /** Cancels the call immediately. */
  readonly signal?: AbortSignal | undefined
}

/** The default for `ChangeOptions.unknown`. */
const writeUnknown = 'the write may have been applied, or may still be. Read before you repeat it.'

/**
 * The layer below `Client`, which sends any RPC to a cluster through one of its members. There are four ways to send:
 *
 *                                       to any member    to one given member
 *     a call that is safe to repeat     `ask`            `askOne`
 *     a call that modifies the cluster  `change`         `changeAt`
 *
 * All four take the RPC's `path`, and two functions for its protobuf messages: `write` encodes the request, and `read`
 * decodes the response. These two names say nothing about whether the RPC itself reads or writes data.
 *
 * If a member does not respond, `ask` fails over to the next one. `change` fails over only if the change was certainly
 * not applied, because the connection failed before it was sent, or because the member said so. Otherwise the change
 * might be applied twice.
 */
export class Cluster {
  readonly options: ClusterOptions
  /**
   * Notices from the responses if the cluster has been recovered or replaced.
   *
   * @internal
   */
  readonly timelines: Timelines = new Timelines()
  private readonly login: Login
  private readonly members: Members
  private readonly sender: Sender
  /** The deadline that all calls share, or undefined if each call has its own timeout. */
  private sharedDeadline: number | undefined
  /** The index of the member at which the next call of `readyChannel` begins its search. */
  private nextInRotation = 0

  constructor(options: ClusterOptions) {
    this.options = options
    this.login = new Login(options.user)
    this.members = new Members(options, this.login)
    this.sender = new Sender(this.members, this.login)
  }

  get endpoints(): readonly Endpoint[] {
    return this.options.endpoints
  }

  /** Makes all later calls share one timeout, as the calls of one CLI command do. */
  startClock(): void {
    this.sharedDeadline = performance.now() + this.options.timeout
  }

  /** Gives each call its own timeout again. */
  stopClock(): void {
    this.sharedDeadline = undefined
  }

  /** The deadline for a call that starts now. */
  private get deadline(): number {
    return this.sharedDeadline ?? performance.now() + this.options.timeout
  }

  /**
   * Tries the members in order until one responds or `signal` is aborted. The request must be safe to repeat, because
   * several members may have it at once. Rejects with `Rejected`.
   */
  async ask<Answer>(
    path: string,
    write: (out: ProtoWriter) => void,
    read: (input: ProtoReader) => Answer,
    timeout?: number,
    signal?: AbortSignal,
  ): Promise<Answer> {
    const deadline = timeout === undefined ? this.deadline : performance.now() + timeout

    // `search` supplies one responsive member after another. If one is slow with the request, `hedge` sends it to the
    // next member too, takes the first response, and cancels the other attempts through its signal.
    const hedge = new Hedge<Answer>(signal)
    const search = this.members.search(deadline, hedge.signal)
    const call = { path, write, read, signal: hedge.signal }

    const response = await hedge.run(search, async (to) => this.sendAndRank(to, call, deadline - performance.now()))
    if (response === undefined) throw this.noResponseError(search, signal)
    return response.answer
  }

  /**
   * Like `ask`, but for a write, which is resent only if the previous attempt was certainly not applied. Rejects with
   * `Rejected` or `Unknown`.
   */
  async change<Answer>(
    path: string,
    write: (out: ProtoWriter) => void,
    read: (input: ProtoReader) => Answer,
    { metadata, unknown = writeUnknown, signal }: ChangeOptions = {},
  ): Promise<Answer> {
    const { deadline } = this
    // Each `search.next()` returns another responsive member, until none is left or the deadline has passed.
    const search = this.members.search(deadline, signal)

    // A partitioned member would hold the write until it times out, although the others could apply it. So if there are
    // others, `requireLeader` asks a member without a leader to reject the write at once.
    const hasOtherMembers = this.endpoints.length > 1
    const call = { path, write, read, signal, metadata: hasOtherMembers ? { ...metadata, ...requireLeader } : metadata }

    for (let endpoint = await search.next(); endpoint !== undefined; endpoint = await search.next()) {
      try {
        return await this.sendAndRank(endpoint, call, deadline - performance.now())
      } catch (error) {
        if (!(error instanceof GrpcError)) throw error

        if (hasOtherMembers && isNoLeader(error)) {
          // The member has not applied the write. It may have a leader soon, so the search returns it again later.
          search.retry(endpoint)
        } else if (mayBeApplied(error)) {
          throw outcomeUnknown(endpoint, error, unknown, signal)
        }

        // The write was certainly not applied. If another member would refuse it too, give up. Otherwise record this
        // member's error for the final message, and go on to the next member.
        if (!search.failsOver(error)) throw new Rejected(explained(error), error.code, { cause: error })
        search.failures.set(endpoint, explained(error))
      }
    }
    throw this.noResponseError(search, signal)
  }

  /** Like `change`, but sends the write to this member only. */
  async changeAt<Answer>(
    endpoint: Endpoint,
    path: string,
    write: (out: ProtoWriter) => void,
    read: (input: ProtoReader) => Answer,
    { metadata, unknown = writeUnknown, signal }: ChangeOptions = {},
  ): Promise<Answer> {
    try {
      const call = { path, write, read, metadata, signal }
      return await this.sender.send(endpoint, call, this.deadline - performance.now())
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error
      if (mayBeApplied(error)) throw outcomeUnknown(endpoint, error, unknown, signal)
      throw new Rejected(`${endpoint.url}: ${explained(error)}`, error.code, { cause: error })
    }
  }

  /**
   * Returns a connection to a responsive member for a long-running call. Members are chosen round-robin, and each
   * search gets the full timeout.
   */
  async readyChannel(signal?: AbortSignal): Promise<GrpcChannel> {
    const endpoint = await this.readyEndpoint(signal, this.nextInRotation++)
    return this.members.connection(endpoint)
  }

  /**
   * Returns the stream to which a new watch should be added. All watches at one member share a stream.
   *
   * @internal Use `follow`.
   */
  async watchStream(signal?: AbortSignal): Promise<WatchStream> {
    const endpoint = await this.readyEndpoint(signal)
    this.members.prefer(endpoint)
    return this.members.watchStream(endpoint)
  }

  /** Finds a responsive member. `first` is the index to begin at, which by default is that of the preferred member. */
  private async readyEndpoint(signal: AbortSignal | undefined, first?: number): Promise<Endpoint> {
    const search = this.members.search(performance.now() + this.options.timeout, signal, first)
    const endpoint = await search.next()
    if (endpoint === undefined) throw this.noResponseError(search, signal)
    return endpoint
  }

  /** Sends a call to one member. Later calls prefer the member if it responds, and avoid it if it is unavailable. */
  private async sendAndRank<Answer>(endpoint: Endpoint, call: Call<Answer>, timeout: number): Promise<Answer> {
    try {
      const answer = await this.sender.send(endpoint, call, timeout)
      this.members.prefer(endpoint)
      return answer
    } catch (error) {
      if (error instanceof GrpcError && mayTryAnotherMember(error)) this.members.avoid(endpoint)
      throw error
    }
  }

  /** Returns the error for a call to which no member responded. */
  private noResponseError({ first, failures }: ReadyEndpoints, signal: AbortSignal | undefined): Rejected {
    // If the member that was tried first hangs, callers with a short time limit give up before any other is tried. Let
    // the next call begin at another member, so that it does not fail in the same way.
    this.members.avoid(first)
    if (signal?.aborted === true) return abortedCall(signal)

    const reasons = Array.from(failures, ([{ url }, why]) => `${url}: ${why}`)
    return new Rejected(reasons.join('\n'), Code.unavailable)
  }

  /** Like `ask`, but sends the request to this member only. Rejects with a `GrpcError`. */
  async askOne<Answer>(
    endpoint: Endpoint,
    path: string,
    write: (out: ProtoWriter) => void,
    read: (input: ProtoReader) => Answer,
    timeout: number = this.deadline - performance.now(),
    metadata: Metadata = {},
  ): Promise<Answer> {
    return this.sender.send(endpoint, { path, write, read, metadata }, timeout)
  }

  /**
   * Discards the token after a long-running call was refused because of it, so that the next call logs in again.
   * Returns false if no user is configured.
   */
  renewLogin(): boolean {
    return this.login.discardToken(this.login.token)
  }

  close(): void {
    this.members.close()
  }
}

function outcomeUnknown({ url }: Endpoint, error: GrpcError, what: string, signal: AbortSignal | undefined): Unknown {
  const cause: unknown = signal?.aborted === true ? signal.reason : error
  return new Unknown(`${url}: ${explained(error)}\nThe outcome is unknown: ${what}`, { cause })
}
