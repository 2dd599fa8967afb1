/**
 * Reads requests and writes responses, and bounds the memory that all of them take.
 *
 * @module
 */
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http'
import { HttpError } from './access.ts'
import type { Limits } from './limits.ts'

/**
 * Bodies up to this size are not counted, because the number of requests bounds their total. So a COMMIT never waits
 * behind large writes, which in turn wait for its transaction.
 */
const smallBytes = 2 ** 16

/** One request with its response. */
export interface Exchange {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  /** The result of `endOf`. */
  readonly ended: Promise<void>
}

export class Bodies {
  private readonly limits: Limits
  /** The room that each large request has, until its response is closed. */
  private inputBytes = 0
  /** The large requests that wait for room, with the function that lets each go on. The oldest is first. */
  private readonly waiting = new Set<() => void>()
  /** The size of each large response that is on its way. The oldest is first. */
  private readonly unsent = new Map<ServerResponse, number>()
  private unsentBytes = 0

  constructor(limits: Limits) {
    this.limits = limits
  }

  /** Resolves with undefined if the client goes away first. Rejects with an `HttpError` if the body is too large. */
  read(exchange: Exchange): Promise<Uint8Array | undefined> {
    const { request, ended } = exchange
    const { requestBytes } = this.limits
    const announced = Number(request.headers['content-length'] ?? requestBytes)
    if (announced > requestBytes) return Promise.reject(this.tooLarge())

    return new Promise((resolve, reject) => {
      const chunks: Uint8Array[] = []
      let length = 0

      const collect = (chunk: Uint8Array): void => {
        const wasSmall = length <= smallBytes
        length += chunk.length

        // The rest is read and dropped. If the connection were closed instead, the client would miss the response.
        if (length > requestBytes) {
          chunks.length = 0
          return reject(this.tooLarge())
        }

        chunks.push(chunk)
        if (wasSmall && length > smallBytes) this.reserve(announced, exchange, () => length)
      }

      request.on('data', collect)
      request.on('end', () => resolve(Buffer.concat(chunks.splice(0))))
      void ended.then(() => resolve(undefined))
    })
  }

  private tooLarge(): HttpError {
    const limit = `${this.limits.requestBytes / 2 ** 20} MiB`
    return new HttpError(413, 'SQLITE_TOOBIG', `the request is larger than ${limit}: split it into several`)
  }

  /** Pauses the request until there is room for it. One is let in while any is free, so that the largest gets a turn. */
  private reserve(announced: number, { request, ended }: Exchange, lengthSoFar: () => number): void {
    let reserved = 0
    const resize = (bytes: number): void => {
      this.inputBytes += bytes - reserved
      reserved = bytes
    }
    const admit = (): void => {
      resize(announced)
      request.resume()
    }

    // A body in chunks has announced no length, and so has the room for the largest until its end.
    request.on('end', () => {
      resize(Math.min(reserved, lengthSoFar()))
      this.admitWaiting()
    })
    void ended.finally(() => {
      this.waiting.delete(admit)
      resize(0)
      this.admitWaiting()
    })

    request.pause()
    this.waiting.add(admit)
    this.admitWaiting()
  }

  private admitWaiting(): void {
    for (const admit of this.waiting) {
      if (this.inputBytes >= this.limits.inputBytes) return

      this.waiting.delete(admit)
      admit()
    }
  }

  send(exchange: Exchange, status: number, headers: OutgoingHttpHeaders, body: Uint8Array): void {
    const { response } = exchange
    if (response.destroyed) return

    response.writeHead(status, { ...headers, 'content-length': body.length }).end(body)
    if (body.length > smallBytes) this.countUnsent(exchange, body.length)
  }

  /** A client that does not read its response must not keep the memory from those that do. */
  private countUnsent({ response, ended }: Exchange, bytes: number): void {
    for (const older of this.unsent.keys()) {
      if (this.unsentBytes + bytes <= this.limits.unsentBytes) break

      this.forget(older)
      older.destroy()
    }

    this.unsent.set(response, bytes)
    this.unsentBytes += bytes
    void ended.then(() => this.forget(response))
  }

  private forget(response: ServerResponse): void {
    this.unsentBytes -= this.unsent.get(response) ?? 0
    this.unsent.delete(response)
  }
}

/**
 * Resolves once the response is sent, or the client has gone. In Node.js 24, a response that waits behind another on
 * its connection never closes if the client goes away.
 */
export function endOf({ socket }: IncomingMessage, response: ServerResponse): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      socket.off('close', end)
      resolve()
    }

    // A client may send any number of requests without waiting for their responses.
    socket.setMaxListeners(0).on('close', end)
    response.on('close', end)
  })
}
