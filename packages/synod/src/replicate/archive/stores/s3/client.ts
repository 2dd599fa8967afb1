/**
 * Signs S3 requests, and repeats those that fail for a transient reason.
 *
 * @module
 */
import { createHash, getFips, subtle } from 'node:crypto'
import { setImmediate as yieldToEvents, setTimeout as sleep } from 'node:timers/promises'
import { messageOf } from '../../../../core/index.ts'
import { systemFailure } from '../../../../runtime/index.ts'
import { StoreError } from '../store.ts'
import { environmentSource, ProviderSource, type CredentialSource } from './credentials.ts'
import { type HttpResponse, sendHttp } from './http.ts'
import { incompleteResponse, type Refusal, refusalOf } from './refusals.ts'
import { bucketUrlFrom, type Credentials, type Environment, regionFrom, type S3Options } from './settings.ts'
import type { Sign } from './signer.ts'
import { elementsOf } from './xml.ts'

export interface S3Request {
  /** What the request does, to complete the sentence "cannot … in the archive". */
  readonly action: string
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE'
  /** The object's full key in the bucket. It is empty for a request to the bucket itself. */
  readonly path: string
  readonly query?: Readonly<Record<string, string | undefined>>
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: Uint8Array
  /** A response counts as a success only if it has an ETag, or this complete XML element. */
  readonly expects?: 'ETag' | { readonly element: string }
  /** The error codes that are returned to the caller instead of thrown. */
  readonly tolerates?: readonly string[]
  /** How often the request is sent, at most, while it fails for a transient reason. */
  readonly attempts?: number
  readonly signal: AbortSignal | undefined
}

export interface S3Response extends HttpResponse {
  /** The body as text. It is empty if the body is an object's data. */
  readonly xml: string
  /** The error code, if the request failed with one that it tolerates. */
  readonly errorCode?: string
}

/** Times in milliseconds. */
export interface S3Timing {
  /** A request fails if no byte is sent or received for this long. */
  readonly stallTimeout: number
  /** The longest wait before the first retry. It doubles with each further one. */
  readonly firstBackoff: number
  /** How long a failed upload waits for the server to discard its parts. */
  readonly discardTimeout: number
}

export interface S3ClientOptions {
  /** The archive's URL, for messages. */
  readonly url: string
  readonly bucket: string
  readonly environment: Environment
  readonly s3Options: S3Options
  readonly sign: Sign
  readonly timing: S3Timing
  /** Whether the process may exit during a request. */
  readonly isBackground: boolean
}

const defaultAttempts = 4

/** Hashing this many bytes takes about two milliseconds. */
const hashStepBytes = 2 ** 20

/** A refused request is signed again if the server's clock differs by more milliseconds than this. */
const toleratedSkew = 60_000

export class S3Client {
  readonly timing: S3Timing
  private readonly options: S3ClientOptions
  private readonly bucketUrl: string
  private readonly region: string
  private readonly credentials: CredentialSource
  /** The milliseconds to add to this machine's clock, to get the server's. */
  private clockOffset = 0

  /** Throws a `StoreError` if the environment lacks a setting. */
  constructor(options: S3ClientOptions) {
    const { environment, s3Options, timing, isBackground } = options
    this.timing = timing
    this.options = options
    this.bucketUrl = bucketUrlFrom(environment, options.bucket, s3Options)
    this.region = regionFrom(environment, s3Options)

    const { credentials: provider } = s3Options
    this.credentials =
      provider === undefined
        ? environmentSource(environment)
        : new ProviderSource(provider, timing.stallTimeout, isBackground)
  }

  /** Returns the response, or throws a `StoreError`, or the reason of the request's signal. */
  async send(request: S3Request): Promise<S3Response> {
    try {
      for (let attempt = 1; ; attempt++) {
        const credentials = await this.credentialsFor(request)
        const outcome = await this.attempt(request, credentials)
        if (!('reason' in outcome)) return outcome

        const mayGetOtherKeys = outcome.isAboutKeys === true && this.credentials.forget(credentials)
        const isWorthRetrying = outcome.isTransient || (mayGetOtherKeys && attempt === 1)
        if (!isWorthRetrying || attempt === (request.attempts ?? defaultAttempts)) {
          throw this.failure(request.action, printable(outcome.reason, credentials))
        }

        const backoff = this.timing.firstBackoff * 2 ** (attempt - 1)
        await sleep(Math.random() * backoff, undefined, { signal: request.signal, ref: !this.options.isBackground })
      }
    } catch (error) {
      request.signal?.throwIfAborted()
      throw error
    }
  }

  private async credentialsFor({ action, signal }: S3Request): Promise<Credentials> {
    try {
      return await this.credentials.get(signal)
    } catch (error) {
      throw error instanceof StoreError ? error : this.failure(action, messageOf(error))
    }
  }

  failure(action: string, reason: string): StoreError {
    return new StoreError('unavailable', `cannot ${action} in the archive ${this.options.url}: ${reason}`)
  }

  private async attempt(request: S3Request, credentials: Credentials): Promise<S3Response | Refusal> {
    const { method, body = new Uint8Array(), signal } = request
    const url = this.urlOf(request)

    // The server checks the body against this hash. It is computed on another thread, so that commands do not wait.
    const hash = Buffer.from(await subtle.digest('SHA-256', body as Uint8Array<ArrayBuffer>)).toString('hex')

    // A bucket with Object Lock requires MD5 as well. Node.js lacks that in FIPS mode.
    const md5Header = method === 'PUT' && getFips() === 0 ? { 'content-md5': await md5Of(body) } : {}

    const headers = await this.options.sign({
      method,
      url,
      headers: { ...request.headers, ...md5Header, 'x-amz-content-sha256': hash },
      credentials,
      region: this.region,
      time: new Date(Date.now() + this.clockOffset),
    })
    signal?.throwIfAborted()

    let response: HttpResponse
    try {
      const { timing, isBackground } = this.options
      response = await sendHttp({ method, url, headers, body, signal, stallTimeout: timing.stallTimeout, isBackground })
    } catch (error) {
      const reason = `the request to ${new URL(url).origin} failed: ${systemFailure(error).message}`
      return { reason, isTransient: true }
    }

    return this.interpret(request, response)
  }

  private interpret(
    { method, path, expects, tolerates = [] }: S3Request,
    response: HttpResponse,
  ): S3Response | Refusal {
    const isSuccess = response.status >= 200 && response.status < 300
    const isData = isSuccess && method === 'GET' && path !== ''
    const xml = isData ? '' : Buffer.concat(response.chunks).toString()

    // S3 sends the status 200 before it has completed a multipart upload, so an error may follow in the body.
    if (!isSuccess || elementsOf(xml, 'Error').length > 0) {
      const refusal = refusalOf(response, xml, this.options.s3Options)
      if (refusal.code !== undefined && tolerates.includes(refusal.code)) {
        return { ...response, xml, errorCode: refusal.code }
      }
      return this.correctClock(response) ? { ...refusal, isTransient: true } : refusal
    }

    if (expects === 'ETag' && response.headers.etag === undefined)
      return incompleteResponse('an ETag', this.options.s3Options)
    if (typeof expects === 'object' && elementsOf(xml, expects.element).length === 0) {
      return incompleteResponse(`the element ${expects.element}`, this.options.s3Options)
    }
    return { ...response, xml }
  }

  /**
   * Adopts the server's time if it differs from ours, and returns whether it did. Servers report a wrong time with
   * different error codes, so this is tried after any refusal.
   */
  private correctClock({ headers }: HttpResponse): boolean {
    const offset = Date.parse(headers.date ?? '') - Date.now()
    const isSkewed = Math.abs(offset - this.clockOffset) > toleratedSkew
    if (isSkewed) this.clockOffset = offset
    return isSkewed
  }

  private urlOf({ path, query = {} }: S3Request): string {
    const encodedPath = path.split('/').map(encode).join('/')
    const parameters = Object.entries(query).flatMap(([name, value]) =>
      value === undefined ? [] : `${name}=${encode(value)}`,
    )
    const search = parameters.length === 0 ? '' : `?${parameters.join('&')}`
    return `${this.bucketUrl}/${encodedPath}${search}`
  }
}

/** Node.js cannot compute this hash on another thread, so it lets commands run in between. */
async function md5Of(body: Uint8Array): Promise<string> {
  const hash = createHash('md5')
  for (let start = 0; start < body.length; start += hashStepBytes) {
    if (start > 0) await yieldToEvents()
    hash.update(body.subarray(start, start + hashStepBytes))
  }
  return hash.digest('base64')
}

/** Percent-encodes the same characters as the signature does, since some servers verify it against the raw path. */
function encode(text: string): string {
  const escape = (character: string): string => `%${character.charCodeAt(0).toString(16).toUpperCase()}`
  return encodeURIComponent(text).replaceAll(/[!'()*]/g, escape)
}

/** Makes a server's text safe for a log. Some servers quote the access key or the session token in their errors. */
function printable(text: string, { accessKeyId, secretAccessKey, sessionToken }: Credentials): string {
  let redacted = text
  for (const credential of [sessionToken, secretAccessKey, accessKeyId]) {
    if (credential !== undefined) redacted = redacted.replaceAll(credential, '[redacted]')
  }
  return redacted.replaceAll(/\p{C}+/gu, ' ').slice(0, 1000)
}
