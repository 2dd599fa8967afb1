/**
 * The option `http`. The server itself is in hrana/, which is loaded only if the option is set.
 *
 * @module
 */
import { resolve } from 'node:path'
import {
  aBoolean,
  anArray,
  anyValue,
  aString,
  checkOptions,
  checkValue,
  oneOf,
  type Advice,
  type Rules,
} from '../../core/index.ts'
import { isLone } from '../../replicate/setup/lone-member.ts'
import { addressOf, isLoopback } from '../../runtime/member-addresses.ts'
import { secretsIn } from '../../runtime/tls/secrets.ts'

/** How a member serves the database to other programs, with libSQL's HTTP protocol. */
export interface HttpOptions {
  /**
   * The address to listen on, such as `0.0.0.0:8080`. Unless it is a loopback address, it needs a token, and either
   * `tlsFiles` or `insecure`.
   */
  readonly listen: string
  /**
   * What clients pass as `authToken`, in the same form as the member's `secret`, from which it must differ. With a
   * list, all of its tokens are valid. Give all members the same ones. With any token, `members` and `clients` need
   * `secret` or certificates.
   */
  readonly token?: string | readonly string[] | undefined
  /** Like `token`, for clients that may only read. They can still send a statement that cannot be interrupted. */
  readonly readOnlyToken?: string | readonly string[] | undefined
  /**
   * Like `token`, for migration tools. Its connections begin with foreign keys off, so that rebuilding a table keeps the
   * rows that refer to it. Do not give it to an application.
   */
  readonly migrationToken?: string | readonly string[] | undefined
  /** Like `token`, for a monitoring system. It allows only `GET /metrics`. */
  readonly metricsToken?: string | readonly string[] | undefined
  /** The certificate and the key for HTTPS, in PEM format. They are read again when they change. */
  readonly tlsFiles?: HttpTlsFiles | undefined
  /** States that a proxy provides TLS, and that the network between it and this member is trusted. Default: false. */
  readonly insecure?: boolean | undefined
  /**
   * With `sqld`, a statement that SQLite refuses gets the code and the message that libSQL's server sends, such as
   * `SQLITE_CONSTRAINT` instead of `SQLITE_CONSTRAINT_UNIQUE`. Give all members the same value. Default: `synod`.
   */
  readonly errors?: 'synod' | 'sqld' | undefined
  /**
   * The origins whose web pages may use the URL from a browser, such as `https://studio.example.com`. It needs a token,
   * which those pages must send too. Default: none.
   */
  readonly cors?: readonly string[] | undefined
}

export interface HttpTlsFiles {
  readonly certFile: string
  readonly keyFile: string
}

/** The checked option. */
export interface HttpSettings {
  readonly listen: { readonly host: string; readonly port: number }
  /** For the log. */
  readonly url: string
  readonly tokens: readonly string[]
  readonly readOnlyTokens: readonly string[]
  readonly migrationTokens: readonly string[]
  readonly metricsTokens: readonly string[]
  readonly tlsFiles: HttpTlsFiles | undefined
  readonly errors: 'synod' | 'sqld'
  readonly corsOrigins: readonly string[]
}

const rules: Rules<HttpOptions> = {
  listen: aString,
  token: anyValue,
  readOnlyToken: anyValue,
  migrationToken: anyValue,
  metricsToken: anyValue,
  tlsFiles: anyValue,
  insecure: aBoolean,
  errors: oneOf('synod', 'sqld'),
  cors: anArray,
}

const advice: Advice = {
  advertise: 'members forward requests to the addresses in `members`, so remove it',
  jwtKey: 'JWTs are not supported: use `token` and `readOnlyToken`',
  authToken: 'name it `token`',
  tls: 'name the files in `tlsFiles`',
}

/** The options of the member that `http` must agree with. */
interface MemberOptions {
  readonly members: Readonly<Record<string, string>>
  readonly secret?: unknown
  readonly tls?: unknown
  readonly tlsFiles?: unknown
  readonly clients?: unknown
}

/** Throws a `TypeError` that says what to change. */
export function checkHttp(http: HttpOptions, member: MemberOptions): HttpSettings {
  checkOptions('http', http, rules, advice)
  checkValue('http.listen', http.listen, aString)

  const { host, port } = addressOf('http.listen', `http://${http.listen}`)
  if (Object.values(member.members).includes(http.listen))
    throw new TypeError(`http.listen: ${http.listen} is an address in \`members\`: the URL needs a port of its own`)

  const tokens = tokensIn(http, 'token', member)
  const readOnlyTokens = tokensIn(http, 'readOnlyToken', member)
  const migrationTokens = tokensIn(http, 'migrationToken', member)
  const metricsTokens = tokensIn(http, 'metricsToken', member)
  checkDistinct('readOnlyToken', readOnlyTokens, { token: tokens })
  checkDistinct('migrationToken', migrationTokens, { token: tokens, readOnlyToken: readOnlyTokens })
  checkDistinct('metricsToken', metricsTokens, {
    token: tokens,
    readOnlyToken: readOnlyTokens,
    migrationToken: migrationTokens,
  })

  const tlsFiles = http.tlsFiles && checkedTlsFiles(http.tlsFiles)
  const hasToken = tokens.length + readOnlyTokens.length + migrationTokens.length > 0
  if (metricsTokens.length > 0 && !hasToken)
    throw new TypeError('http.metricsToken needs `http.token`: generate one with `openssl rand -hex 32`')
  if (!isLoopback(host)) checkProtected(http, hasToken)
  if (hasToken) checkOtherPorts(member)

  const corsOrigins = (http.cors ?? []).map(originOf)
  if (corsOrigins.length > 0 && !hasToken)
    throw new TypeError('http.cors needs `http.token`: generate one with `openssl rand -hex 32`')

  const url = `${tlsFiles === undefined ? 'http' : 'https'}://${http.listen}`
  return {
    listen: { host, port },
    url,
    tokens,
    readOnlyTokens,
    migrationTokens,
    metricsTokens,
    tlsFiles,
    errors: http.errors ?? 'synod',
    corsOrigins,
  }
}

/** Returns an origin as browsers send it: in lower case, and without a default port or a final slash. */
function originOf(given: unknown): string {
  const isUrl = typeof given === 'string' && /^https?:\/\/[^*]+$/i.test(given) && URL.canParse(given)
  const url = isUrl ? new URL(given) : undefined
  if (url !== undefined && url.href === `${url.origin}/`) return url.origin

  throw new TypeError(
    `http.cors: ${JSON.stringify(given)} is not an origin such as https://studio.example.com: name each one, without a path or a wildcard`,
  )
}

type TokenOption = 'token' | 'readOnlyToken' | 'migrationToken' | 'metricsToken'

function tokensIn(http: HttpOptions, name: TokenOption, member: MemberOptions): readonly string[] {
  // A token that is present but undefined is refused, so that a missing environment variable does not open the URL.
  const tokens = (name in http ? secretsIn({ secret: http[name] }, `http.${name}`) : undefined) ?? []

  if (tokens.some((token) => /[^!-~]/.test(token)))
    throw new TypeError(`http.${name} must be printable ASCII, because it is sent in a header`)

  const memberSecrets = secretsIn(member) ?? []
  if (tokens.some((token) => memberSecrets.includes(token)))
    throw new TypeError(
      `http.${name} must differ from \`secret\`, or every client could act as a member: generate another with \`openssl rand -hex 32\``,
    )
  return tokens
}

/** A token must say which access it gives. `others` has the tokens of other options, by the option's name. */
function checkDistinct(name: TokenOption, tokens: readonly string[], others: Record<string, readonly string[]>): void {
  for (const [otherName, otherTokens] of Object.entries(others)) {
    if (tokens.some((token) => otherTokens.includes(token)))
      throw new TypeError(
        `http.${name} must differ from \`http.${otherName}\`: generate another with \`openssl rand -hex 32\``,
      )
  }
}

/** Returns absolute paths, because the process may change its working directory. */
function checkedTlsFiles(files: HttpTlsFiles): HttpTlsFiles {
  const caAdvice = { caFile: 'clients present no certificate, so remove it' }
  checkOptions('http.tlsFiles', files, { certFile: aString, keyFile: aString }, caAdvice)

  checkValue('http.tlsFiles.certFile', files.certFile, aString)
  checkValue('http.tlsFiles.keyFile', files.keyFile, aString)
  return { certFile: resolve(files.certFile), keyFile: resolve(files.keyFile) }
}

function checkProtected({ listen, tlsFiles, insecure }: HttpOptions, hasToken: boolean): void {
  const problem = `http.listen: ${listen} is not a loopback address`

  if (!hasToken)
    throw new TypeError(`${problem}, so it needs \`http.token\`: generate one with \`openssl rand -hex 32\``)
  if (tlsFiles === undefined && insecure !== true)
    throw new TypeError(
      `${problem}, so tokens and data would cross the network in plain text: set \`http.tlsFiles\`, or ` +
        '`http.insecure` if a proxy provides TLS',
    )
}

/**
 * A token is of no use if another port gives the same access without one. Loopback does not protect a port,
 * because other users of the machine reach it, and so do the clients of a proxy there.
 */
function checkOtherPorts(member: MemberOptions): void {
  const hasCredentials = (secretsIn(member) ?? member.tls ?? member.tlsFiles) !== undefined
  if (hasCredentials) return

  const problem =
    'needs `secret` or certificates, because anyone who reaches its port could read and change all data without the ' +
    "URL's token. Generate a secret with `openssl rand -hex 32`"
  const commandAdvice = 'Give it to the `synod replicate` commands too, in SYNOD_SECRET'

  if (!isLone(member))
    throw new TypeError(
      `members ${problem}, and restart all members with it together: those with a secret cannot connect to those ` +
        `without. ${commandAdvice}`,
    )
  if (member.clients !== undefined) throw new TypeError(`clients ${problem}, and start with it. ${commandAdvice}`)
}
