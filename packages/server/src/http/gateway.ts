import type { Logger } from 'synod/internal/core'
import { Code, MethodCounts } from 'synod/internal/grpc'
import type { Route } from 'synod/internal/grpc'
import { ProtoWriter, TooMany } from 'synod/internal/wire'
import type { JsonLimits } from '../config/decoding-limits.ts'
import { refuseTooMany } from '../etcd/failures.ts'
import { answerJson } from './exchange.ts'
import type { Exchange } from './exchange.ts'
import { GatewayCall } from './gateway-call.ts'
import { GatewayStream } from './gateway-stream.ts'
import { gatewayRoutes, rpcAt } from '../etcd/rpcs.ts'
import type { Method } from '../proto/interface.ts'
import { JsonError } from './json/json-error.ts'
import { JsonReader } from './json/json-text.ts'
import { writeJson } from './json/json-to-proto.ts'
import { statusOf } from './status.ts'

/** gRPC status codes: those that the transport defines, and two more. */
const code = { ...Code, notFound: 5, permissionDenied: 7 }

/** The path prefixes. `/v3beta/` is that of older etcd versions, which Patroni may still use. */
const prefixes = ['/v3/', '/v3beta/'] as const

const utf8 = new TextDecoder('utf-8', { fatal: true })

export interface GatewayOptions {
  /** The gRPC handlers, by method. They also serve the gateway. */
  readonly routes: ReadonlyMap<string, Route>
  readonly log: Logger
  /** The maximum message size, as for gRPC. */
  readonly messageBytesMax: number
  readonly jsonLimits: JsonLimits
}

/**
 * etcd's JSON gateway. It does not interpret requests: it converts JSON to protobuf, calls the gRPC handler, and
 * converts the response back.
 */
export class Gateway {
  private readonly options: GatewayOptions
  /** The counters for the metrics, by gRPC method. */
  private readonly countsByMethod: ReadonlyMap<string, MethodCounts>
  private readonly out = new ProtoWriter()

  constructor(options: GatewayOptions) {
    this.options = options

    // `gatewayRoutes` maps each URL path, such as `/v3/kv/put`, to the schema of its gRPC method. A schema's `method`
    // is the method's gRPC path, such as `/etcdserverpb.KV/Put`, by which `options.routes` has its handler.
    const grpcMethods = [...gatewayRoutes.values()].map(({ method }) => method)
    const kindOf = (method: string): 'unary' | 'stream' =>
      options.routes.get(method)?.stream === undefined ? 'unary' : 'stream'
    this.countsByMethod = new Map(grpcMethods.map((method) => [method, new MethodCounts(method, kindOf(method))]))
  }

  /** Whether the path belongs to the gateway, even if there is no such route. */
  static owns(path: string): boolean {
    return prefixes.some((prefix) => path.startsWith(prefix))
  }

  /** The counters of the methods that were called. */
  get called(): readonly MethodCounts[] {
    return [...this.countsByMethod.values()].filter(({ started }) => started > 0)
  }

  /**
   * Checks a request's path, HTTP method and origin, and handles it. `isOriginAllowed` says if `--cors` lists its
   * origin.
   */
  serve(exchange: Exchange, isOriginAllowed: boolean): void {
    const schema = gatewayRoutes.get(exchange.path.replace(/^\/v3beta\//, '/v3/'))
    if (schema === undefined) return refuse(exchange, code.notFound, 'Not Found')
    if (exchange.method !== 'POST') return refuse(exchange, code.unimplemented, 'Method Not Allowed')

    // Prevent cross-site request forgery: any web page in a browser on this machine could post here.
    if (exchange.header('origin') !== undefined && !isOriginAllowed) {
      return refuse(
        exchange,
        code.permissionDenied,
        'requests from web pages (with an Origin header) are not allowed, unless --cors lists their origin',
      )
    }

    this.answer(exchange, schema)
  }

  /** Handles a request without the checks of `serve`. The caller must have checked the request's origin. */
  answer(exchange: Exchange, schema: Method): void {
    exchange.readBody((body) => this.dispatch(exchange, schema, body))
  }

  private dispatch(exchange: Exchange, schema: Method, body: Buffer): void {
    const { routes, log } = this.options
    // A method that has no gateway path, but is passed to `answer`, gets counters that are not reported.
    const counts = this.countsByMethod.get(schema.method) ?? new MethodCounts(schema.method, 'unary')
    const source = decodeUtf8(body)
    if (source === undefined) return refuse(exchange, code.invalidArgument, 'invalid UTF-8')

    const json = new JsonReader(source, this.options.jsonLimits)
    const handler = routes.get(schema.method)
    if (handler?.stream === undefined) {
      const call = new GatewayCall(exchange, schema, counts, log)
      this.callUnary(call, schema, json)
    } else {
      const stream = new GatewayStream(exchange, schema, counts, json, log)
      stream.open(handler)
    }
  }

  private callUnary(call: GatewayCall, schema: Method, json: JsonReader): void {
    const { routes, messageBytesMax, log } = this.options
    const handler = routes.get(schema.method)
    if (handler?.unary === undefined) {
      const [service, method] = schema.method.slice(1).split('/')
      return call.fail(code.unimplemented, `unknown method ${method} for service ${service}`)
    }

    // An error's trailers tell the client whether the request may have been applied. That depends on whether the
    // request has reached the handler.
    const beforeHandler = false
    const afterHandler = true

    const { out } = this
    try {
      writeJson(out.reset(), schema.request, json)
      const message = out.finish()
      if (message.length > messageBytesMax) {
        const sizes = `${message.length} vs. ${messageBytesMax}`
        const text = `grpc: received message larger than max (${sizes})`
        return call.fail(code.resourceExhausted, text, handler.trailers?.(beforeHandler))
      }

      handler.unary(call, message)
    } catch (error) {
      // The request has more elements than the limits allow. Some methods have their own error for that.
      if (error instanceof TooMany) return refuseTooMany(call, error, rpcAt(schema.method).tooManyError)
      if (error instanceof JsonError)
        return call.fail(code.invalidArgument, error.message, handler.trailers?.(beforeHandler))

      log.error('a handler failed', { path: schema.method, peer: call.peer, error })
      call.fail(code.internal, 'internal error', handler.trailers?.(afterHandler))
    }
  }
}

/** Returns undefined if the body is not valid UTF-8. */
function decodeUtf8(body: Buffer): string | undefined {
  try {
    return utf8.decode(body)
  } catch {
    return undefined
  }
}

function refuse(exchange: Exchange, grpcCode: number, message: string): void {
  answerJson(exchange, statusOf(grpcCode), { code: grpcCode, message })
}
