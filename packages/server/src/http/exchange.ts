import type { MemoryClaim } from 'synod/internal/grpc'

/** One HTTP request and its response, independent of the HTTP version. */
export interface Exchange {
  readonly method: string
  readonly path: string
  readonly query: URLSearchParams
  /** The client's address and port. */
  readonly peer: string
  /** The common name in the client's certificate, if it presented one. */
  readonly certificateName: string | undefined
  /**
   * Whether it is too late to respond: a response has been sent, or the client has disconnected. For a streamed
   * response, this may already be true while it is being written.
   */
  readonly isOver: boolean
  /**
   * Accounts for the response's size in the member's memory budget, which keeps slow clients from filling the heap. It
   * is released when the request is closed.
   */
  readonly memory: MemoryClaim
  /** Headers that are added to the response, whoever sends it. */
  readonly addedHeaders: Record<string, string>
  /** `name` must be in lower case. */
  header(name: string): string | undefined
  /**
   * Reads the whole body, and passes it to `done`. If the body is too large, the client gets an error instead, and
   * `done` is not called. Nor is it called if the client disconnects.
   */
  readBody(done: (body: Buffer) => void): void
  /**
   * Sends a complete response. Only the first call has an effect. A response to HEAD has no body, but the same content
   * length as for GET.
   */
  respond(status: number, headers: Readonly<Record<string, string>>, body: string): void
  /** Starts a streamed response. After `write` has returned false, `writable` is called when the buffer has drained. */
  begin(status: number, headers: Readonly<Record<string, string>>, writable: () => void): AnswerInParts
  /** Calls `listener` when the response is complete, or the client has disconnected. */
  onClose(listener: () => void): void
  /**
   * Runs work for this request. If it throws or rejects, the error is logged and only this request fails. The callbacks
   * of `readBody` and `onClose` are already guarded.
   */
  guard(work: () => void | Promise<void>): void
}

/** The body of a streamed response, as returned by `Exchange.begin`. */
export interface AnswerInParts {
  /** Sends the text at once. Returns false if the client is slow, and the caller should wait for `writable`. */
  write(text: string): boolean
  end(): void
}

/** Extracts the path and the query from a request target, which a proxy may send as an absolute URL. */
export function targetOf(url: string): Pick<Exchange, 'path' | 'query'> {
  const withoutOrigin = url.replace(/^https?:\/\/[^/?]*/i, '')
  // The query may itself contain question marks.
  const [path = '', ...queryParts] = withoutOrigin.split('?')
  return { path, query: new URLSearchParams(queryParts.join('?')) }
}

const plainText = 'text/plain; charset=utf-8'

/** Sends a complete response with this content type. */
export function answer(
  exchange: Pick<Exchange, 'respond'>,
  status: number,
  contentType: string,
  body: string,
  headers: Readonly<Record<string, string>> = {},
): void {
  exchange.respond(status, { 'content-type': contentType, ...headers }, body)
}

export function answerText(
  exchange: Exchange,
  status: number,
  body: string,
  headers: Readonly<Record<string, string>> = {},
): void {
  answer(exchange, status, plainText, body, { 'x-content-type-options': 'nosniff', ...headers })
}

export function answerJson(
  exchange: Pick<Exchange, 'respond'>,
  status: number,
  value: object,
  headers: Readonly<Record<string, string>> = {},
): void {
  answer(exchange, status, 'application/json', JSON.stringify(value), headers)
}

/** Responds with 404, and with the text that etcd's HTTP server uses. */
export function answerNotFound(exchange: Exchange): void {
  answerText(exchange, 404, '404 page not found\n')
}

/** Runs `page` for GET and HEAD, and refuses all other methods. */
export function onlyGet(exchange: Exchange, page: () => void): void {
  const { method } = exchange
  if (method === 'GET' || method === 'HEAD') return page()
  answerText(exchange, 405, 'Method Not Allowed\n', { allow: 'GET, HEAD' })
}
