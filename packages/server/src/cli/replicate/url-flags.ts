// Reads the flags with which a command reaches a member's URL.

import type { UrlEndpoint } from 'synod/internal/libsql/admin'
import { UsageError } from '../../base/exit.ts'
import { parseTime } from '../../config/options.ts'
import { clientTlsOf, type ClientTlsOptions } from '../../tls/client-tls.ts'
import { parseSecrets, readSecretFile } from './admin-secrets.ts'

export interface UrlOptions extends ClientTlsOptions {
  readonly httpTokenFile?: string
  /** The flag exists only to be refused, without echoing its value as commander would. */
  readonly httpToken?: string
  readonly dialTimeout: string
}

const tokenAdvice = 'other users of this machine could see the token: use --http-token-file or SYNOD_HTTP_TOKEN'

/** Throws a `UsageError`. */
export function endpointOf(given: string, options: UrlOptions): UrlEndpoint {
  const dialTimeout = parseTime(options.dialTimeout)
  if (dialTimeout === 0) throw new UsageError('--dial-timeout must be greater than 0')

  const url = urlOf(given)
  const tls = url.protocol === 'https:' ? clientTlsOf(options) : undefined
  return { url, token: tokenOf(options), tls, dialTimeout }
}

/** As for libSQL's clients, `libsql:` stands for HTTPS, unless the URL ends with `?tls=0`. No error repeats the URL. */
function urlOf(given: string): URL {
  const isPlain = /^libsql:.*\?tls=0$/.test(given)
  const text = isPlain ? given.replace('libsql:', 'http:').replace(/\?tls=0$/, '') : given.replace(/^libsql:/, 'https:')
  if (!/^https?:\/\//i.test(text) || !URL.canParse(text))
    throw new UsageError('--url must be a URL such as http://127.0.0.1:8080 or https://db.example.com')

  const url = new URL(text)
  if (url.searchParams.has('authToken') || url.username !== '' || url.password !== '')
    throw new UsageError(`in --url, ${tokenAdvice}`)
  if (url.search !== '') throw new UsageError('--url takes no parameters: remove the part from the question mark on')
  return url
}

/** A member's file lists several tokens while they are rotated. Any of them is valid. */
function tokenOf({ httpToken, httpTokenFile }: UrlOptions): string | undefined {
  if (httpToken !== undefined) throw new UsageError(`in --http-token, ${tokenAdvice}`)

  const source = httpTokenFile === undefined ? 'SYNOD_HTTP_TOKEN' : '--http-token-file'
  const tokens = httpTokenFile === undefined ? process.env[source] : readSecretFile(httpTokenFile, source)
  if (tokens === undefined) return undefined

  const token = parseSecrets(tokens, source)?.[0]
  if (/[^!-~]/.test(token ?? '')) throw new UsageError(`${source} must be printable ASCII`)
  return token
}
