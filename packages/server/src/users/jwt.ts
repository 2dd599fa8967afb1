import { constants, createHmac, sign, timingSafeEqual, verify } from 'node:crypto'
import type { KeyObject, SignKeyObjectInput } from 'node:crypto'
import { isInstance, present } from 'synod/internal/core'
import type { JwtSettings } from '../config/auth-settings.ts'

/** A token's claims, with etcd's names. */
export interface Claims {
  readonly username: string
  /** The version of the users and roles when the token was issued. That number grows with each change to them. */
  readonly revision: number
  /** The expiry time, in seconds since 1970. If undefined, the token never expires. */
  readonly exp?: number
  /** The start of validity, in seconds since 1970. Only tokens from other issuers have it. */
  readonly nbf?: number
}

/** The most verified tokens to cache. Verifying a signature takes longer than serving a request. */
const cachedMax = 10_000

/**
 * Issues and verifies the JSON Web Tokens (RFC 7519) that logins return if JWTs are configured. A token is
 * `HEADER.CLAIMS.SIGNATURE` in base64url, signed with the one configured method (RFC 7518, §3). `now` is in
 * milliseconds.
 */
export class Jwt {
  private readonly settings: JwtSettings
  /** The claims of tokens whose signature has been verified. Their times are still checked at each use. */
  private readonly cache = new Map<string, Claims>()

  constructor(settings: JwtSettings) {
    this.settings = settings
  }

  /** Issues a token. Returns undefined if this member has no signing key. */
  make(username: string, revision: number, now: number): string | undefined {
    const { method, signKey, ttlMs } = this.settings
    if (signKey === undefined) return undefined

    const claims: Claims = { username, revision, exp: Math.floor((now + ttlMs) / 1000) }
    const header = { alg: method, typ: 'JWT' }
    const content = `${encodePart(header)}.${encodePart(claims)}`
    return `${content}.${signature(method, signKey, content).toString('base64url')}`
  }

  /** Returns undefined if the token is not one of ours, has expired, or is not valid yet. */
  read(token: string, now: number): Claims | undefined {
    const claims = this.cache.get(token) ?? this.verifyToken(token)
    if (claims === undefined) return undefined

    const { nbf = -Infinity, exp = Infinity } = claims
    if (now < nbf * 1000 || now >= exp * 1000) return undefined

    if (this.cache.size >= cachedMax) this.cache.clear()
    this.cache.set(token, claims)
    return claims
  }

  /** Returns the claims if the token is well-formed and has a valid signature. Does not check its times. */
  private verifyToken(token: string): Claims | undefined {
    const { method, verifyKey } = this.settings
    const [head = '', body = '', givenSignature = '', ...more] = token.split('.')

    // `Object` turns null or undefined into an empty object, so that any JSON value can be destructured.
    const { alg } = Object(decodePart(head)) as { readonly alg?: unknown }
    // The token must not be able to choose the algorithm that verifies it.
    if (alg !== method) return undefined
    // A token has exactly three parts.
    if (more.length > 0) return undefined
    if (!isSigned(method, verifyKey, `${head}.${body}`, Buffer.from(givenSignature, 'base64url'))) return undefined

    const { username, revision, exp, nbf } = Object(decodePart(body)) as Record<string, unknown>
    if (typeof username !== 'string' || typeof revision !== 'number') return undefined
    if (exp !== undefined && typeof exp !== 'number') return undefined
    if (nbf !== undefined && typeof nbf !== 'number') return undefined

    let claims: Claims = { username, revision }
    if (exp !== undefined) claims = { ...claims, exp }
    if (nbf !== undefined) claims = { ...claims, nbf }
    return claims
  }
}

function encodePart(value: object): string {
  return Buffer.from(JSON.stringify(value)).toString('base64url')
}

/** Returns undefined if the part is not JSON. */
function decodePart(text: string): unknown {
  try {
    return JSON.parse(Buffer.from(text, 'base64url').toString())
  } catch (error) {
    if (isInstance(error, SyntaxError)) return undefined
    throw error
  }
}

/**
 * The hash function of a method: for example, `RS256` uses `sha256`. EdDSA has a built-in one, so it gets undefined.
 */
function hashOf(method: string): string | undefined {
  return method === 'EdDSA' ? undefined : `sha${method.slice(2)}`
}

/** The PS methods use RSA-PSS. For the ES methods, a JWT has the signature in IEEE P1363 form, not in DER. */
function keyOptions(method: string, key: KeyObject): SignKeyObjectInput {
  if (method.startsWith('PS'))
    return { key, padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: constants.RSA_PSS_SALTLEN_DIGEST }
  return { key, dsaEncoding: 'ieee-p1363' }
}

function signature(method: string, key: KeyObject, text: string): Buffer {
  if (method.startsWith('HS')) {
    const hmac = createHmac(present(hashOf(method), 'an HS method names its hash function'), key)
    return hmac.update(text).digest()
  }
  return sign(hashOf(method), Buffer.from(text), keyOptions(method, key))
}

function isSigned(method: string, key: KeyObject, text: string, given: Buffer): boolean {
  // The HS methods use a shared secret, so verifying means signing again. All others have a public key.
  if (!method.startsWith('HS')) return verify(hashOf(method), Buffer.from(text), keyOptions(method, key), given)

  const expected = signature(method, key, text)
  return expected.length === given.length && timingSafeEqual(expected, given)
}
