import { Code, connect, GrpcError } from 'synod/internal/grpc'
import type { ChannelTls } from 'synod/internal/grpc'
import { Connection } from './connection.ts'
import type { Endpoint } from './endpoint.ts'
import { Rejected } from '../errors.ts'
import type { Login } from './login.ts'
import { ReadyEndpoints } from './ready-endpoints.ts'
import { WatchStream } from '../watches/watch-stream.ts'

interface MembersOptions {
  readonly endpoints: readonly Endpoint[]
  readonly tls?: ChannelTls | undefined
  readonly timeout: number
}

/** The connections of one client, and the order in which its calls try the members. */
export class Members {
  private readonly options: MembersOptions
  private readonly login: Login
  /** The current connection to each member, by its URL. */
  private readonly connections = new Map<string, Connection>()
  /** Connections that were replaced while they still had calls in flight. */
  private readonly replaced = new Set<Connection>()
  /** For each connection, the stream to which new watches are added, and the token that it was opened with. */
  private readonly watchStreams = new WeakMap<Connection, { stream: WatchStream; token: string | undefined }>()
  /** Set once an endpoint has ignored the watch IDs that the client chose, as etcd's gRPC proxy does. */
  private ignoresWatchIds = false
  /** The index of the endpoint that is tried first. */
  private preferred = 0
  private isClosed = false

  constructor(options: MembersOptions, login: Login) {
    this.options = options
    this.login = login
  }

  /** Makes later calls try this member first. */
  prefer(endpoint: Endpoint): void {
    this.preferred = this.options.endpoints.indexOf(endpoint)
  }

  /** If calls try this member first, makes later calls begin with the next one instead. */
  avoid(endpoint: Endpoint | undefined): void {
    const { endpoints } = this.options
    if (endpoints[this.preferred] === endpoint) this.preferred = (this.preferred + 1) % endpoints.length
  }

  /**
   * Starts one call's search for a responsive member. It goes round the endpoints, beginning at the index `first`.
   * `deadline` is a `performance.now()` time.
   */
  search(deadline: number, signal: AbortSignal | undefined, first: number = this.preferred): ReadyEndpoints {
    const { endpoints } = this.options
    const start = first % endpoints.length
    const rotated = start === 0 ? endpoints : [...endpoints.slice(start), ...endpoints.slice(0, start)]
    return new ReadyEndpoints(rotated, async (endpoint) => this.readyAt(endpoint, deadline), deadline, signal)
  }

  /** Resolves when the member responds, and the user, if there is one, is logged in. */
  private async readyAt(endpoint: Endpoint, deadline: number): Promise<void> {
    const connection = this.connection(endpoint)
    try {
      await connection.ready()
    } catch (error) {
      // If the connection once worked, the member may be fine and only the connection dead, as after a firewall has
      // dropped it. So try once more. The old connection now counts as closed, so `this.connection` opens a new one.
      if (!(error instanceof GrpcError) || !connection.wasEstablished || performance.now() >= deadline) throw error
      await this.connection(endpoint).ready()
    }

    // A time limit must be positive, even if the deadline has just passed.
    await this.login.ensureLoggedIn(this.connection(endpoint), Math.max(1, deadline - performance.now()))
  }

  /** Returns the connection to a member, opening a new one if there is none or it has failed. */
  connection(endpoint: Endpoint): Connection {
    if (this.isClosed) throw new Rejected('the client is closed', Code.cancelled)

    const known = this.connections.get(endpoint.url)
    if (known !== undefined && !known.closed) return known

    // The old connection may still have calls in flight. Keep it until they have ended, so that `close` can reach it.
    if (known !== undefined) this.replaced.add(known)
    for (const old of this.replaced) if (old.isIdle) this.replaced.delete(old)

    const tls = endpoint.secure ? (this.options.tls ?? {}) : undefined
    const channel = this.login.authenticatedChannel(connect(endpoint.host, endpoint.port, { tls, unref: true }))
    const connection = new Connection(channel, this.options.timeout)
    this.connections.set(endpoint.url, connection)
    return connection
  }

  /**
   * Returns the stream that new watches at this member share. A stream sends its token only when it is opened, so a
   * new login requires a new stream. The old stream continues to serve its existing watches.
   */
  watchStream(endpoint: Endpoint): WatchStream {
    const connection = this.connection(endpoint)
    const { token } = this.login
    const known = this.watchStreams.get(connection)
    if (known !== undefined && !known.stream.isOver && known.token === token) return known.stream

    const stream = new WatchStream(connection, {
      // To pipeline is to request several watches without waiting for each response. That works only if the responses
      // carry the watch IDs that the client chose.
      pipelines: !this.ignoresWatchIds,
      idsIgnored: () => {
        this.ignoresWatchIds = true
      },
      failed: () => this.avoid(endpoint),
      renewLogin: () => this.login.discardToken(token),
    })
    this.watchStreams.set(connection, { stream, token })
    return stream
  }

  close(): void {
    this.isClosed = true
    for (const connection of [...this.connections.values(), ...this.replaced]) connection.close()
  }
}
