import { MethodCounts } from '../counters.ts'
import type { Streaming, StreamHandler, Unary } from './handler.ts'

/** A route for a unary method, which has one request and one response. */
export interface UnaryRoute {
  /**
   * Handles one call. The bytes of `request` are valid only until this method returns. If it throws, the call fails
   * with `Code.internal`.
   */
  unary(call: Unary, request: Uint8Array): void
  /**
   * Supplies the trailers for a status that has none, such as one that the server sets when a deadline passes or the
   * handler throws. `taken` says whether the handler has received the request.
   */
  readonly trailers?: (taken: boolean) => Readonly<Record<string, string>>
  /**
   * Lets an overloaded server refuse this method's calls, with `Code.resourceExhausted` and this message and trailers.
   * It suits only methods that wait for nothing but the server's own work. `timeoutMaxMs` is the time after which the
   * handler itself gives up on a call, if there is one.
   *
   * @internal
   */
  readonly overloadRefusal?: {
    readonly message: string
    readonly trailers: Readonly<Record<string, string>>
    readonly timeoutMaxMs?: number
  }
  /**
   * Set if the method changes nothing, so that the server may end a call in a way that makes clients repeat it.
   *
   * @internal
   */
  readonly isReadOnly?: boolean
  /** Never set. It lets `route.stream` tell the two kinds of route apart. */
  readonly stream?: undefined
}

/** A route for a streaming method, which has any number of messages in each direction. */
export interface StreamRoute {
  /** Called when a call arrives, before its first message. If this throws, the call fails with `Code.internal`. */
  stream(call: Streaming): StreamHandler
  /** This and the following fields are never set. They let code read these fields from either kind of route. */
  readonly unary?: undefined
  readonly trailers?: undefined
  /** @internal */
  readonly overloadRefusal?: undefined
}

/** The handler for one method's path. */
export type Route = UnaryRoute | StreamRoute

/** Where a request goes: to a route, to the handler of plain HTTP requests ("pages"), or nowhere. */
export interface Destination {
  /** Undefined for a page, and for an unknown path. */
  readonly route: Route | undefined
  /** The error message for a path that has no route. */
  readonly unknown: string | undefined
  /** Whether the request goes to `Pages` because it is not a gRPC call. */
  readonly isPage: boolean
  readonly counts: MethodCounts
}

/**
 * A server's routes. A path must match exactly and is never normalized, so that a second spelling of a method's path
 * cannot get past a check that goes by the path (CVE-2026-33186).
 */
export class Routes {
  private readonly destinations = new Map<string, Destination>()
  /** The names of the services that have a route, as `package.Service`. */
  private readonly services = new Set<string>()
  /** One set of counters, with an empty path, for the calls to all unknown paths. */
  private readonly unknownMethods = new MethodCounts('', 'unary')
  /** The destination for requests that are not gRPC calls. Its counters are never reported: `counts` omits them. */
  private readonly pages: Destination | undefined

  /** `hasPages` says whether the server handles requests that are not gRPC calls. */
  constructor(routes: ReadonlyMap<string, Route>, hasPages = false) {
    if (hasPages) {
      this.pages = { route: undefined, unknown: undefined, isPage: true, counts: new MethodCounts('', 'unary') }
    }

    for (const [path, route] of routes) {
      const counts = new MethodCounts(path, route.stream === undefined ? 'unary' : 'stream')
      this.destinations.set(path, { route, unknown: undefined, isPage: false, counts })
      this.services.add(path.slice(1, path.lastIndexOf('/')))
    }
  }

  /** `isCall` says whether the request is a gRPC call. Any other request goes to the pages, if the server has them. */
  find(path: string, isCall = true): Destination {
    if (!isCall && this.pages !== undefined) return this.pages

    const found = this.destinations.get(path)
    if (found !== undefined) return found
    return { route: undefined, unknown: this.describeUnknownPath(path), isPage: false, counts: this.unknownMethods }
  }

  /** Uses grpc-go's wording, because clients match on it. */
  private describeUnknownPath(path: string): string {
    const slash = path.lastIndexOf('/')
    if (slash <= 0 || !path.startsWith('/')) return `malformed method name: ${JSON.stringify(path)}`

    const service = path.slice(1, slash)
    if (this.services.has(service)) return `unknown method ${path.slice(slash + 1)} for service ${service}`
    return `unknown service ${service}`
  }

  get counts(): readonly MethodCounts[] {
    const routeCounts = [...this.destinations.values()].map(({ counts }) => counts)
    return [...routeCounts, this.unknownMethods]
  }
}
