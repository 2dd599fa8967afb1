import type { KeyObject } from 'node:crypto'
import { messageOf, UsageError } from '../base/exit.ts'
import { UnavailableFile } from '../base/input.ts'
import { readJwtKeys } from './jwt-keys.ts'
import { integerIn, isYes, parseTime } from './options.ts'
import { settingTable, type ValuesOf } from './setting-table.ts'
import type { TlsOptions } from './tls/tls-settings.ts'

/** The flags for login tokens and passwords. They have etcd's names and defaults. `fallback` is a flag's default. */
export const authSettings = settingTable([
  {
    flag: '--auth-token',
    argument: 'kind',
    fallback: 'simple',
    description:
      'Type of login token: simple, or jwt followed by the comma-separated options `sign-method=RS256` and `priv-key=FILE`, and optionally `pub-key=FILE` and `ttl=5m`. Must be the same on all members',
  },
  {
    flag: '--auth-token-ttl',
    argument: 'seconds',
    fallback: 300,
    parse: integerIn(1, 1_000_000_000),
    description: 'Time after which an unused simple token expires',
  },
  {
    flag: '--bcrypt-cost',
    argument: 'number',
    fallback: 10,
    parse: integerIn(4, 15),
    description: 'Cost of hashing a new password, from 4 to 15. Each step doubles the work',
  },
])

/** The values of the flags above and of `--client-cert-auth`, under their names in camelCase. */
type AuthOptions = ValuesOf<typeof authSettings> & Pick<TlsOptions, 'clientCertAuth'>

/** How JSON Web Tokens (JWTs) are signed and verified. Unlike simple tokens, they need no state on the members. */
export interface JwtSettings {
  /** The algorithm, as in a token's header. */
  readonly method: string
  readonly verifyKey: KeyObject
  /** Undefined if this member only verifies tokens. */
  readonly signKey: KeyObject | undefined
  readonly ttlMs: number
}

export interface AuthSettings {
  /** Undefined for simple tokens. */
  readonly jwt: JwtSettings | undefined
  /** How long a simple token lives without being used. */
  readonly tokenTtlMs: number
  readonly bcryptCost: number
  /** If true, a client certificate's common name identifies the user. */
  readonly usersByCertificate: boolean
}

/**
 * Converts the flags to settings, and reads the JWT key files if there are any. Throws a `UsageError` or
 * `UnavailableFile` that names the flag.
 */
export function authSettingsOf(options: AuthOptions): AuthSettings {
  return {
    jwt: jwtSettings(options.authToken),
    tokenTtlMs: options.authTokenTtl * 1000,
    bcryptCost: options.bcryptCost,
    usersByCertificate: isYes(options.clientCertAuth),
  }
}

/** The JWT algorithms: RS, PS, ES or HS with a hash size, such as RS256, and EdDSA. */
const signingMethods = /^(?:[RPEH]S(?:256|384|512)|EdDSA)$/

/** Reads the `name=value` options that follow `jwt` in `--auth-token`. */
function parseJwtOptions(pairs: readonly string[]): Map<string, string> {
  const withoutValue = pairs.find((pair) => !pair.includes('='))
  if (withoutValue !== undefined)
    throw new UsageError(`--auth-token: expected an option as name=value, not ${JSON.stringify(withoutValue)}`)

  const options = new Map<string, string>()
  for (const pair of pairs) {
    const equals = pair.indexOf('=')
    const name = pair.slice(0, equals)
    if (!['sign-method', 'pub-key', 'priv-key', 'ttl'].includes(name))
      throw new UsageError(`--auth-token: jwt has no option ${name}: expected sign-method, pub-key, priv-key and ttl`)
    options.set(name, pair.slice(equals + 1))
  }
  return options
}

/** Parses `--auth-token`, such as `jwt,sign-method=RS256,priv-key=FILE`. Returns undefined for simple tokens. */
function jwtSettings(text: string): JwtSettings | undefined {
  if (text === 'simple') return undefined
  const [kind, ...pairs] = text.split(',')
  if (kind !== 'jwt') throw new UsageError(`--auth-token ${text}: expected simple, or jwt with its options`)

  const options = parseJwtOptions(pairs)
  const method = options.get('sign-method') ?? ''
  if (!signingMethods.test(method))
    throw new UsageError(
      `--auth-token: sign-method=${method}: expected EdDSA, or RS, PS, ES or HS followed by 256, 384 or 512`,
    )

  try {
    return {
      method,
      ...readJwtKeys(method, options.get('pub-key'), options.get('priv-key')),
      ttlMs: parseTtl(options.get('ttl')),
    }
  } catch (error) {
    // Add the flag to the message, but keep the kind of error, because it decides the exit code. A service manager
    // starts the member again if a key file was only unavailable, but not after a usage error.
    const message = `--auth-token: ${messageOf(error)}`
    throw error instanceof UnavailableFile ? new UnavailableFile(message) : new UsageError(message)
  }
}

/** Parses the lifetime of a JWT to milliseconds. */
function parseTtl(text: string = '5m'): number {
  const ttlMs = parseTime(text)
  if (ttlMs < 1000) throw new UsageError(`ttl ${text}: at least 1s is expected`)
  return ttlMs
}
