import type { IncomingMessage } from 'node:http'
import type { MemoryAccount, MemoryClaim } from 'synod/internal/grpc'
import type { HttpCounters } from './http-limits.ts'
import type { Http1Exchange } from './http1-exchange.ts'

/** How long the rest of an oversized request is read and discarded before it is rejected. */
const lingerMs = 1000
/** A body of up to this size is read without a reservation in the memory budget. */
const smallBodyBytes = 64 * 1024

/** The connection on which a body arrives. */
export interface BodySender {
  /** This connection's share of the memory budget. */
  readonly account: MemoryAccount
  /**
   * When the wait for the current request's body began. It is undefined while no body is being read, and the body's
   * timeout, which `HttpPort` enforces, does not run then.
   */
  bodySince: number | undefined
}

/**
 * Reads the bodies of HTTP/1.1 requests. A body that exceeds the size limit is refused. A large body within the limit
 * needs a reservation in the member's memory budget, and reading pauses until that is granted.
 */
export class BodyReader {
  private readonly bodyBytesMax: number
  /**
   * Counts how often each limit was hit. `http_body_bytes` is for one body that is too large, and `http_bodies_bytes`
   * for a connection that is closed because all bodies together use too much memory.
   */
  private readonly limitHits: HttpCounters['limitHits']

  constructor(bodyBytesMax: number, limitHits: HttpCounters['limitHits']) {
    this.bodyBytesMax = bodyBytesMax
    this.limitHits = limitHits
  }

  /**
   * Reads the body, and passes it to `done`. If the body is too large, the client gets an error instead, and `done` is
   * not called. Nor is it called if the client disconnects.
   */
  read(exchange: Http1Exchange, sender: BodySender, done: (body: Buffer) => void): void {
    const { request } = exchange
    const { bodyBytesMax } = this

    // 0 if the client has announced no length.
    const announced = Number(request.headers['content-length'] ?? 0)
    if (announced > bodyBytesMax) return this.refuseTooLarge(exchange, announced)
    // With the header `Expect`, the client waits for "100 Continue" before it sends the body.
    if (request.headers.expect !== undefined) exchange.response.writeContinue()

    const chunks: Buffer[] = []
    let length = 0
    let hasAskedForMemory = false

    const resume = (): void => {
      sender.bodySince = performance.now()
      request.resume()
    }
    // A pause is not the client's fault, so it stops the timeout too.
    const pause = (): void => {
      sender.bodySince = undefined
      request.pause()
    }
    const stop = (): void => {
      sender.bodySince = undefined
      request.off('data', onData).off('end', onEnd).off('close', stop)
    }

    const onData = (chunk: Buffer): void => {
      length += chunk.length
      chunks.push(chunk)
      if (length > bodyBytesMax) {
        stop()
        this.refuseTooLarge(exchange, length)
      } else if (length > smallBodyBytes && !hasAskedForMemory && !request.complete) {
        // The body is large, and more is to come. Reserve its announced size, or else the largest allowed size. If the
        // budget cannot grant that at once, it calls `resume` later.
        hasAskedForMemory = true
        const expectedBytes = announced > 0 ? announced : bodyBytesMax
        const isGranted = this.openClaim(sender, exchange).reserveRequest(expectedBytes, resume)
        if (!isGranted) pause()
      }
    }

    const onEnd = (): void => {
      stop()
      // `splice` empties the list, so that the chunks can be freed while the request is handled.
      done(Buffer.concat(chunks.splice(0), length))
    }

    request.on('data', onData).on('end', onEnd).on('close', stop)
    resume()
  }

  /**
   * Opens a claim on the memory budget for a body. The claim lasts until the response has been sent, so that large
   * bodies arrive no faster than they are handled. The budget reads `movedBytes` to see whether the client makes
   * progress. It calls `delayed` if the claim has to wait, and `abort` to take the memory back from a stuck client.
   */
  private openClaim({ account }: BodySender, exchange: Http1Exchange): MemoryClaim {
    const { request } = exchange
    const claim = account.claim({
      get movedBytes() {
        return request.socket.bytesRead
      },
      waitsForClient: true,
      delayed: () => void this.limitHits.http_waited++,
      abort: () => {
        // A request that has arrived in full, and waits for a lock, say, is not stuck. It only loses its reservation.
        if (request.complete) return
        this.limitHits.http_bodies_bytes++
        request.socket.destroy()
      },
    })
    exchange.onClose(() => claim.release())
    return claim
  }

  private refuseTooLarge(exchange: Http1Exchange, length: number): void {
    const { request } = exchange
    this.limitHits.http_body_bytes++
    const message = `the request is larger than max (${length} vs. ${this.bodyBytesMax} bytes of JSON)`
    const refuse = (): void => exchange.refuseAndClose(413, message)

    // If the client waits for "100 Continue" and no bytes of the body are buffered, there is nothing to discard.
    if (request.headers.expect !== undefined && request.readableLength === 0) refuse()
    else afterDiscardingBody(request, refuse)
  }
}

/**
 * Reads and discards the rest of a request for at most `lingerMs`, and then calls `then`. Closing a connection with
 * unread bytes would reset it, and the client would lose the response.
 */
function afterDiscardingBody(request: IncomingMessage, then: () => void): void {
  let isFinished = false
  const finish = (): void => {
    if (isFinished) return
    isFinished = true
    clearTimeout(timer)
    then()
  }

  const timer = setTimeout(finish, lingerMs)
  request.on('end', finish)
  request.on('close', finish)
  request.resume()
}
