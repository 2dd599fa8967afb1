import type { Field } from '../http2/hpack-tables.ts'

// Checks a request's header fields against the rules of HTTP/2, and picks out those that the gRPC server interprets.

/** The names of pseudo-headers, such as `:path`, start with a colon. */
const colon = 0x3a

/** The values of the header fields that the server interprets. */
export interface KnownFields {
  method: string | undefined
  scheme: string | undefined
  path: string | undefined
  authority: string | undefined
  contentType: string | undefined
  encoding: string
  timeout: string | undefined
  contentLength: string | undefined
}

/** Collects the fields that the server interprets. A list without any pseudo-header is trailers, and not a request. */
export function readKnownFields(fields: readonly Field[]): KnownFields | 'trailers' | 'malformed' {
  const known: KnownFields = {
    method: undefined,
    scheme: undefined,
    path: undefined,
    authority: undefined,
    contentType: undefined,
    encoding: 'identity',
    timeout: undefined,
    contentLength: undefined,
  }

  let pseudoHeaders = 0
  for (let i = 0; i < fields.length; i++) {
    const field = fields[i]
    if (field === undefined) break

    if (field.name.charCodeAt(0) === colon) {
      const followsRegularField = i !== pseudoHeaders
      if (followsRegularField || !recordPseudoHeader(known, field)) return 'malformed'
      pseudoHeaders++
    } else if (!recordRegularField(known, field)) {
      return 'malformed'
    }
  }
  return pseudoHeaders === 0 ? 'trailers' : known
}

/** Records a pseudo-header. Returns false if it is repeated, or is not one that a request may have (RFC 9113 §8.3). */
function recordPseudoHeader(known: KnownFields, { name, value }: Field): boolean {
  const key = name.slice(1)
  if (key !== 'method' && key !== 'scheme' && key !== 'path' && key !== 'authority') return false
  if (known[key] !== undefined) return false
  known[key] = value
  return true
}

/** Records a regular field if the server interprets it. Returns false if HTTP/2 forbids the field (RFC 9113 §8.2). */
function recordRegularField(known: KnownFields, { name, value }: Field): boolean {
  switch (name) {
    case 'content-type':
      known.contentType = value
      return true
    case 'grpc-encoding':
      known.encoding = value
      return true
    case 'grpc-timeout':
      known.timeout = value
      return true
    case 'content-length':
      known.contentLength = value
      return /^\d+$/.test(value)
    // The remaining cases concern an HTTP/1.1 connection. HTTP/2 forbids them, except for `te: trailers`.
    case 'te':
      return value === 'trailers'
    case 'connection':
    case 'keep-alive':
    case 'proxy-connection':
    case 'transfer-encoding':
    case 'upgrade':
      return false
    default:
      return isFieldName(name) && !/[\0\r\n]/.test(value)
  }
}

/** A token as in RFC 9110 §5.6.2, but without uppercase letters, which HTTP/2 forbids (RFC 9113 §8.2.1). */
function isFieldName(name: string): boolean {
  return /^[!#$%&'*+\-.^_`|~0-9a-z]+$/.test(name)
}
