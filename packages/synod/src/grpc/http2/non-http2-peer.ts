/*
 * Explains the mistake when one side of a connection does not speak HTTP/2, or only one side uses TLS. The server sends
 * the responses below, and the client calls `describeNonHttp2Answer`.
 */

/** The first byte of a TLS handshake and of a TLS alert (RFC 8446 §5.1). Neither can start HTTP/1.1 or HTTP/2. */
export const tlsHandshake = 22
const tlsAlert = 21
/** The first byte of an HTTP/1.1 response. */
const letterH = 72

/** How many characters of a server's response an error message quotes. */
const answerLengthMax = 200

/** A TLS port's response to a plaintext client. */
export const plaintextToTlsAnswer: string = badRequest(
  'This port requires TLS: use https://, and pass its CA with --cacert.',
)
/** A plaintext port's response to a TLS handshake. The client will see that it is not a TLS record. */
export const tlsToPlaintextAnswer: string = badRequest('This port does not use TLS: use http://.')
/** The response to an HTTP/1.1 client on a port that serves only gRPC. */
export const http1ToGrpcAnswer: string = badRequest('This port speaks gRPC, over HTTP/2.')
/** The response to an HTTP/1.1 client above the connection limit. */
export const tooManyClientsAnswer: string = plainTextResponse(
  '503 Service Unavailable',
  'This server has reached its connection limit. Try another member, or try again later.',
)

function badRequest(text: string): string {
  return plainTextResponse('400 Bad Request', text)
}

function plainTextResponse(status: string, text: string): string {
  const body = `${text}\n`
  const head = [`HTTP/1.1 ${status}`, 'content-type: text/plain', `content-length: ${body.length}`, 'connection: close']
  return [...head, '', body].join('\r\n')
}

/**
 * Describes the first bytes from a server that does not speak HTTP/2, or returns undefined if they may be a frame.
 *
 * The first byte is enough to tell. A frame starts with its length in three bytes, so a frame that started with a TLS
 * alert's byte or with "H" would have more than a megabyte, which is far more than a client allows.
 */
export function describeNonHttp2Answer(first: Buffer): string | undefined {
  if (first[0] === tlsAlert) return 'the server requires TLS: use https://, and pass its CA with --cacert'
  if (first[0] !== letterH) return undefined

  // This is an HTTP/1.1 response. Quote the first line of its body, or its status line if it has no body.
  const [head = '', body = ''] = first.toString('latin1').split('\r\n\r\n', 2)
  const explanation = body === '' ? head : body
  const [firstLine = ''] = explanation.split(/[\r\n]/, 1)
  const printable = firstLine.replaceAll(/[^ -~]/g, '?')
  return `the server does not speak HTTP/2: ${printable.slice(0, answerLengthMax)}`
}
