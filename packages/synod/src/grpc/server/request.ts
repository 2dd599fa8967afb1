import type { MethodCounts } from '../counters.ts'
import type { HeaderList } from '../http2/hpack-decoder.ts'
import type { Field } from '../http2/hpack-tables.ts'
import type { Destination, Route } from './routes.ts'
import { Code, decodeTimeout } from '../status.ts'
import { readKnownFields, type KnownFields } from './request-fields.ts'

// Turns the header list of a new HTTP/2 stream into a `RequestHead`: it finds the route, and decides whether the
// request must be refused. A request is either a gRPC call or a plain HTTP request, which is called a "page".
//
// `ServerConnection` calls `HeadReader` once for each distinct list.

/** Why a request is refused. */
export interface Refusal {
  /** 200 for a gRPC error. Any other status makes it a plain HTTP error, for a request that is not valid gRPC. */
  readonly httpStatus: number
  /** The gRPC status code. */
  readonly code: number
  readonly message: string
  /** The limit under which the refusal is counted, if it is due to one. */
  readonly limit?: 'header_list'
}

/** A request's parsed headers, computed once for each distinct header list. */
export interface RequestHead {
  readonly kind: 'request'
  readonly path: string
  readonly fields: readonly Field[]
  /** The memory that is charged to a call with these headers while it is open. */
  readonly callBytes: number
  readonly timeoutMs: number | undefined
  /** The compression of the request's messages, from `grpc-encoding`. */
  readonly encoding: string
  /** The length of the whole body, if it was announced. */
  readonly contentLength: number | undefined
  readonly refusal: Refusal | undefined
  /** The route that is called, or undefined for a refusal or a page. */
  readonly route: Route | undefined
  /** Whether the request goes to `Pages` because it is not a gRPC call. */
  readonly isPage: boolean
  /** The counters of the method that is called. */
  readonly counts: MethodCounts
}

/**
 * A header list that does not open a request is either trailers, which gRPC requests do not use, or a violation of RFC
 * 9113 §8.2 or §8.3, which is a stream error.
 */
export type Head = RequestHead | { readonly kind: 'trailers' } | { readonly kind: 'malformed' }

/** An allowance for the objects of one call, in the transport and in its handler. */
const bytesPerCall = 4096
/** HPACK's estimate of the bytes that a field needs besides its name and value (RFC 7541 §4.1). */
const fieldOverhead = 32
/** A `grpc-timeout` of up to this length takes no memory worth counting. Every valid one is shorter than this. */
const shortTimeoutLengthMax = 10

const malformed: Head = { kind: 'malformed' }
const trailers: Head = { kind: 'trailers' }

/** Finds the destination for a path, for both gRPC calls and other requests. */
type FindDestination = (path: string, isCall: boolean) => Destination

/**
 * Parses one connection's header lists, with a shortcut for Go clients. They put the remaining time into each request's
 * `grpc-timeout`, so no two of their lists are equal, although all other fields are. For a list that differs from the
 * previous one only in that field, only the timeout is parsed.
 */
export class HeadReader {
  private readonly listBytesMax: number
  private readonly findDestination: FindDestination
  /** The last head that had a timeout and was not refused. */
  private last: RequestHead | undefined

  constructor(listBytesMax: number, findDestination: FindDestination) {
    this.listBytesMax = listBytesMax
    this.findDestination = findDestination
  }

  read(list: HeaderList<unknown>): Head {
    const reused = this.reuseLastHead(list)
    if (reused !== undefined) return reused

    const head = readHead(list, this.listBytesMax, this.findDestination)
    if (head.kind === 'request' && head.timeoutMs !== undefined && head.refusal === undefined) this.last = head
    return head
  }

  /** Returns the last head with the list's timeout. Returns undefined if more differs, or if the timeout is invalid. */
  private reuseLastHead(list: HeaderList<unknown>): RequestHead | undefined {
    const { last } = this
    if (last === undefined || list.tooLarge) return undefined

    const timeout = timeoutIfOtherwiseEqual(list.fields, last.fields)
    if (timeout === undefined) return undefined

    const timeoutMs = decodeTimeout(timeout)
    return timeoutMs === undefined ? undefined : withTimeout(last, list.fields, timeoutMs)
  }
}

/** Copies a head with a new timeout. Spread syntax would be several times slower. */
function withTimeout(head: RequestHead, fields: readonly Field[], timeoutMs: number): RequestHead {
  const { kind, path, callBytes, encoding, contentLength, refusal, route, isPage, counts } = head
  return { kind, path, fields, callBytes, timeoutMs, encoding, contentLength, refusal, route, isPage, counts }
}

/**
 * Returns the value of `grpc-timeout` if all other fields are the same objects as `earlierFields`, and otherwise
 * undefined. HTTP/2's header compression yields the same `Field` object whenever a recent field is repeated.
 */
function timeoutIfOtherwiseEqual(fields: readonly Field[], earlierFields: readonly Field[]): string | undefined {
  if (fields.length !== earlierFields.length) return undefined
  let timeout: string | undefined
  for (let i = 0; i < fields.length; i++) {
    const field = fields[i]
    const isTimeout = field?.name === 'grpc-timeout' && earlierFields[i]?.name === field.name
    if (isTimeout) timeout = field.value
    else if (field !== earlierFields[i]) return undefined
  }
  return timeout
}

function readHead(list: HeaderList<unknown>, listBytesMax: number, findDestination: FindDestination): Head {
  const { fields } = list
  const known = readKnownFields(fields)
  if (known === 'malformed') return malformed
  if (known === 'trailers') return trailers

  const contentLength = known.contentLength === undefined ? undefined : Number(known.contentLength)
  if (contentLength !== undefined && !Number.isSafeInteger(contentLength)) return malformed

  // A list that was too large is refused for that reason, even if required fields were cut off.
  const path = known.path ?? ''
  const hasRequiredFields = known.method !== undefined && known.scheme !== undefined && path !== ''
  if (!hasRequiredFields && !list.tooLarge) return malformed

  const isCall = known.method === 'POST' && /^application\/grpc($|[+;])/i.test(known.contentType ?? '')
  const destination = findDestination(path, isCall)
  const { isPage, counts, unknown: unknownPathReason } = destination
  // `grpc-timeout` applies only to gRPC calls.
  const timeoutMs = known.timeout === undefined || isPage ? undefined : decodeTimeout(known.timeout)

  let refusal: Refusal | undefined
  if (list.tooLarge) refusal = tooLargeRefusal(isPage, listBytesMax)
  else if (!isPage) refusal = findRefusal(known, isCall, timeoutMs, unknownPathReason)

  const route = refusal === undefined ? destination.route : undefined
  const { encoding } = known
  const callBytes = fields.reduce((sum, field) => sum + bytesOf(field), bytesPerCall)
  return {
    kind: 'request',
    path,
    fields,
    callBytes,
    timeoutMs,
    encoding,
    contentLength,
    refusal,
    route,
    isPage,
    counts,
  }
}

/**
 * The memory charged for a field. The value of a short timeout is left out, so that two lists that differ only in their
 * timeouts are charged the same. `withTimeout` relies on that when it copies `callBytes`.
 */
function bytesOf({ name, value }: Field): number {
  const isShortTimeout = name === 'grpc-timeout' && value.length <= shortTimeoutLengthMax
  return fieldOverhead + name.length + (isShortTimeout ? 0 : value.length)
}

function tooLargeRefusal(isPage: boolean, listBytesMax: number): Refusal {
  return {
    httpStatus: isPage ? 431 : 200,
    code: Code.resourceExhausted,
    message: `the header list is larger than ${listBytesMax} bytes`,
    limit: 'header_list',
  }
}

/**
 * Returns why a request must be refused, or undefined if it can be served. A request that is not gRPC gets a plain HTTP
 * error. For a gRPC call, an unknown path is reported before a malformed timeout.
 */
function findRefusal(
  known: KnownFields,
  isCall: boolean,
  timeoutMs: number | undefined,
  unknownPathReason: string | undefined,
): Refusal | undefined {
  if (known.method !== 'POST') {
    return { httpStatus: 405, code: Code.internal, message: `gRPC calls are POST, not ${known.method}` }
  }
  if (!isCall) {
    return {
      httpStatus: 415,
      code: Code.invalidArgument,
      message: `invalid gRPC request content-type ${JSON.stringify(known.contentType ?? '')}`,
    }
  }
  if (unknownPathReason !== undefined) return { httpStatus: 200, code: Code.unimplemented, message: unknownPathReason }
  if (known.timeout !== undefined && timeoutMs === undefined) {
    return { httpStatus: 400, code: Code.internal, message: `malformed grpc-timeout: ${JSON.stringify(known.timeout)}` }
  }
  return undefined
}
