/**
 * Sends one HTTP request. It does not use `fetch`, which cannot tell a slow upload from a stalled one.
 *
 * @module
 */
import http from 'node:http'
import https from 'node:https'

export interface HttpRequest {
  readonly method: string
  readonly url: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: Uint8Array
  /** The request fails if no byte is sent or received for this many milliseconds. */
  readonly stallTimeout: number
  readonly signal: AbortSignal | undefined
  /** Whether the process may exit while it waits for the response. */
  readonly isBackground: boolean
}

export interface HttpResponse {
  readonly status: number
  readonly headers: http.IncomingHttpHeaders
  /** The whole body, in the chunks in which it arrived. */
  readonly chunks: readonly Uint8Array[]
}

/** No response that Synod asks for is larger. The limit protects memory from a server that ignores a range. */
const maxResponseBytes = 32 * 1024 * 1024

/** Throws if the connection fails or stalls before the response is complete. Redirects are not followed. */
export function sendHttp(options: HttpRequest): Promise<HttpResponse> {
  const { method, url, headers, body, stallTimeout, signal, isBackground } = options

  return new Promise((resolve, reject) => {
    const transport = url.startsWith('https:') ? https : http
    const allHeaders = { ...headers, 'content-length': body.length }
    const request = transport.request(url, { method, headers: allHeaders, timeout: stallTimeout, signal })

    const fail = (error: Error): void => {
      reject(error)
      request.destroy()
    }
    if (isBackground) request.on('socket', (socket) => socket.unref())
    request.on('error', fail)
    request.on('timeout', () => fail(new Error(`the connection has stalled for ${stallTimeout / 1000} s`)))

    request.on('response', (response) => {
      const chunks: Uint8Array[] = []
      let size = 0
      response.on('data', (chunk: Uint8Array) => {
        chunks.push(chunk)
        size += chunk.length
        if (size > maxResponseBytes) fail(new Error('the response is larger than was requested'))
      })

      response.on('error', () => fail(new Error('the connection was closed in the middle of the response')))
      response.on('end', () => {
        resolve({ status: response.statusCode ?? 0, headers: response.headers, chunks })

        // A server may refuse a request without reading the rest of its body.
        if (!request.writableFinished) request.destroy()
      })
    })

    request.end(body)
  })
}
