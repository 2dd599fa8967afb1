/**
 * Supplies the keys with which requests are signed.
 *
 * @module
 */
import { messageOf } from '../../../../core/index.ts'
import { withResolvers } from '../../../../platform/index.ts'
import { credentialsFrom, isPrintable, type Credentials, type Environment, type S3Options } from './settings.ts'

export interface CredentialSource {
  /** Throws an error whose message says why there are none. */
  get(signal: AbortSignal | undefined): Promise<Credentials>
  /** Called when the server has refused these keys. Returns whether `get` may now return others. */
  forget(refused: Credentials): boolean
}

type Provider = NonNullable<S3Options['credentials']>

interface Provided extends Credentials {
  /** In milliseconds since 1970. */
  readonly expiresAt: number
}

/** Keys are renewed this long before they expire, as in the AWS SDK. */
const renewalMs = 5 * 60_000

/** Throws a `StoreError` if a variable is missing. */
export function environmentSource(environment: Environment): CredentialSource {
  credentialsFrom(environment)

  // Reading them for each request lets an application renew temporary credentials in `process.env`.
  return { get: async () => credentialsFrom(environment), forget: () => false }
}

/** Calls the option `credentials`, and keeps its result until that is about to expire, or is refused. */
export class ProviderSource implements CredentialSource {
  private readonly provider: Provider
  private readonly timeoutMs: number
  private readonly isBackground: boolean
  private cached: Provided | undefined
  /** The call that is under way. All requests share it. */
  private renewal: Promise<Provided> | undefined

  constructor(provider: Provider, timeoutMs: number, isBackground: boolean) {
    this.provider = provider
    this.timeoutMs = timeoutMs
    this.isBackground = isBackground
  }

  async get(signal: AbortSignal | undefined): Promise<Credentials> {
    const { cached } = this
    if (cached !== undefined && Date.now() < cached.expiresAt - renewalMs) return cached

    try {
      return await this.renew(signal)
    } catch (error) {
      // The next request tries again, and reports the failure once these keys have expired.
      if (cached !== undefined && Date.now() < cached.expiresAt && signal?.aborted !== true) return cached
      throw error
    }
  }

  forget(refused: Credentials): boolean {
    if (this.cached === refused) this.cached = undefined
    return true
  }

  /** A provider takes no signal, so a call that hangs is left behind. */
  private async renew(signal: AbortSignal | undefined): Promise<Provided> {
    signal?.throwIfAborted()
    const renewal = (this.renewal ??= this.callProvider())

    const givenUp = withResolvers<never>()
    const abort = (): void => givenUp.reject(signal?.reason)
    const timeOut = (): void =>
      givenUp.reject(new Error(`the option \`credentials\` has not returned within ${this.timeoutMs / 1000} s`))

    signal?.addEventListener('abort', abort)
    const timer = setTimeout(timeOut, this.timeoutMs)
    if (this.isBackground) timer.unref()

    try {
      this.cached = await Promise.race([renewal, givenUp.promise])
      return this.cached
    } finally {
      clearTimeout(timer)
      signal?.removeEventListener('abort', abort)
      if (this.renewal === renewal) this.renewal = undefined
    }
  }

  private async callProvider(): Promise<Provided> {
    const { provider } = this
    let result: unknown
    try {
      result = await provider()
    } catch (cause) {
      throw new Error(`the option \`credentials\` has failed: ${messageOf(cause)}`, { cause })
    }
    return parseProvided(result)
  }
}

/** No error quotes the result, which contains a secret. */
function parseProvided(result: unknown): Provided {
  const { accessKeyId, secretAccessKey, sessionToken, expiration } = (result ?? {}) as Record<string, unknown>
  const isLine = (value: unknown): value is string => typeof value === 'string' && value !== '' && isPrintable(value)

  const token = sessionToken === '' ? undefined : sessionToken
  if (!isLine(accessKeyId) || !isLine(secretAccessKey) || (token !== undefined && !isLine(token)))
    throw new Error(
      'the option `credentials` must return `accessKeyId`, `secretAccessKey` and perhaps `sessionToken`, each as one ' +
        'line of ASCII characters',
    )

  const expiresAt = expiration === undefined ? Infinity : new Date(expiration as Date).getTime()
  if (Number.isNaN(expiresAt)) throw new Error('the option `credentials` must return its `expiration` as a Date')

  return { accessKeyId, secretAccessKey, sessionToken: token, expiresAt }
}
