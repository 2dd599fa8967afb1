/**
 * Reads the bodies of requests, and bounds the memory of those that are not answered yet. Only bytes that have arrived
 * count, so an upload that stalls takes no room that it does not use.
 *
 * @module
 */
import { HttpError } from './access.ts'
import { peekBaton } from './baton.ts'
import { withUrlPage } from './errors.ts'
import { smallBodyBytes, type Exchange } from './exchange.ts'
import { LargeBody } from './large-body.ts'
import { inMebibytes, type Limits } from './limits.ts'

/** A body that is not small. */
interface Upload {
  readonly exchange: Exchange
  /** Its transaction may have the write lock, for which the other large requests wait. */
  readonly isInTransaction: boolean
  readonly refuse: (error: HttpError) => void
  bytes: number
  isPaused: boolean
  /** Its size when it last made progress, and for how long it has been free to make more. */
  progress: { readonly bytes: number; silentMs: number }
}

export class Uploads {
  /** The total of all large bodies, and of those that have arrived whole. */
  bytes = 0
  private completeBytes = 0
  private readonly limits: Limits
  private readonly arriving = new Set<Upload>()

  constructor(limits: Limits) {
    this.limits = limits
  }

  get waiting(): number {
    return [...this.arriving].filter(({ isPaused }) => isPaused).length
  }

  /** Resolves with undefined if the client goes away first. Rejects with an `HttpError` if the body is refused. */
  read(exchange: Exchange): Promise<Uint8Array | undefined> {
    const { request, ended } = exchange
    const { requestBytes } = this.limits
    if (Number(request.headers['content-length']) > requestBytes) return Promise.reject(this.tooLarge())

    return new Promise((resolve, reject) => {
      const chunks: Uint8Array[] = []
      let length = 0
      let upload: Upload | undefined
      let largeBody: LargeBody | undefined

      // The rest is read and dropped. If the connection were closed instead, the client would miss the response.
      const refuse = (error: HttpError): void => {
        request.off('data', collect).resume()
        largeBody = undefined
        if (upload !== undefined) this.forget(upload)
        reject(error)
      }

      const collect = (chunk: Uint8Array): void => {
        length += chunk.length
        if (length > requestBytes) return refuse(this.tooLarge())

        chunks.push(chunk)
        if (length <= smallBodyBytes) return

        upload ??= this.begin(exchange, Buffer.concat(chunks), refuse)
        largeBody ??= new LargeBody(requestBytes)
        for (const part of chunks.splice(0)) largeBody.add(part)
        this.grow(upload, length)
      }

      request.on('data', collect)
      request.on('end', () => {
        if (upload !== undefined) this.complete(upload)
        resolve(largeBody?.bytes ?? Buffer.concat(chunks))
      })
      void ended.then(() => {
        if (upload !== undefined) this.forget(upload)
        return resolve(undefined)
      })
    })
  }

  private tooLarge(): HttpError {
    const limit = inMebibytes(this.limits.requestBytes)
    return new HttpError(413, 'SQLITE_TOOBIG', `the request is larger than ${limit}: split it into several`)
  }

  private begin(exchange: Exchange, head: Uint8Array, refuse: Upload['refuse']): Upload {
    const { isInTransaction } = peekBaton(head)
    const progress = { bytes: 0, silentMs: 0 }

    const upload: Upload = { exchange, isInTransaction, refuse, bytes: 0, isPaused: false, progress }
    this.arriving.add(upload)
    return upload
  }

  private grow(upload: Upload, bytes: number): void {
    this.bytes += bytes - upload.bytes
    upload.bytes = bytes

    if (bytes - upload.progress.bytes >= smallBodyBytes) upload.progress = { bytes, silentMs: 0 }
    if (this.bytes <= this.limits.uploadBytes || this.exemptUploads().has(upload)) return

    // Only its own data pauses an upload, so one that is silent never looks like one that waits.
    upload.isPaused = true
    upload.exchange.request.pause()
  }

  private complete(upload: Upload): void {
    if (!this.arriving.delete(upload)) return

    this.completeBytes += upload.bytes
    this.resumeSome()
  }

  private forget(upload: Upload): void {
    if (!this.arriving.delete(upload)) this.completeBytes -= upload.bytes

    this.bytes -= upload.bytes
    upload.bytes = 0
    this.resumeSome()
  }

  /**
   * Room comes only from an upload that completes, so the largest goes on beyond the limit, unless enough have. So does
   * the largest in a transaction, for which those may be waiting.
   */
  private exemptUploads(): Set<Upload | undefined> {
    const { uploadBytes, requestBytes } = this.limits
    const uploads = [...this.arriving]
    const inTransactions = uploads.filter(({ isInTransaction }) => isInTransaction)

    const exempt = new Set<Upload | undefined>()
    if (this.completeBytes < uploadBytes / 2) exempt.add(largestOf(uploads))
    if (this.completeBytes < uploadBytes + 2 * requestBytes) exempt.add(largestOf(inTransactions))
    return exempt
  }

  private resumeSome(): void {
    const hasRoom = this.bytes <= this.limits.uploadBytes

    for (const upload of hasRoom ? this.arriving : this.exemptUploads()) {
      if (upload?.isPaused !== true) continue

      upload.isPaused = false
      upload.exchange.request.resume()
    }
  }

  /** Call it periodically. While uploads wait, it refuses those that have stalled. */
  review(elapsedMs: number): void {
    const { stallMs } = this.limits
    const uploads = [...this.arriving]
    const free = uploads.filter(({ isPaused }) => !isPaused)

    for (const { progress } of free) progress.silentMs += elapsedMs
    if (free.length === uploads.length) return

    const problem = `the upload has stalled for ${stallMs} ms, while other requests were waiting for its memory`
    for (const { progress, refuse } of free)
      if (progress.silentMs > stallMs) refuse(new HttpError(408, 'SQLITE_BUSY', withUrlPage(`${problem}: try again`)))
  }
}

function largestOf(uploads: readonly Upload[]): Upload | undefined {
  let largest = uploads[0]
  for (const upload of uploads) if (upload.bytes > (largest?.bytes ?? 0)) largest = upload
  return largest
}
