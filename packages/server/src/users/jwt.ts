import { constants, createHmac, sign, timingSafeEqual, verify } from 'node:crypto'
import type { KeyObject, SignKeyObjectInput } from 'node:crypto'
import { isInstance } from 'synod/internal/core'
import type { JwtSettings } from '../config/auth-settings.ts'

/** A token's claims, with etcd's names. */
export interface Claims {
  readonly username: string
  /** The auth revision at which the token was issued. */
  readonly revision: number
  /** The expiry time, in seconds since 1970. If undefined, the token never expires. */
  readonly exp?: number
  /** The start of validity, in seconds since 1970. Only tokens from other issuers have it. */
  readonly nbf?: number
}

/** Valid tokens are cached, because verifying a signature takes longer than serving a request. */
const rememberedMax = 10_000

/** JSON Web Tokens (RFC 7519), signed with the one configured method (RFC 7518, §3). */
export class Jwt {
  private readonly settings: JwtSettings
  private readonly remembered = new Map<string, Claims>()

  constructor(settings: JwtSettings) {
    this.settings = settings
  }

  /** Returns undefined if this member has no signing key. */
  make(username: string, revision: number, now: number): string | undefined {
    const { method, signKey, ttlMs } = this.settings
    if (signKey === undefined) return undefined
    const claims: Claims = { username, revision, exp: Math.floor((now + ttlMs) / 1000) }
    const signed = `${encoded({ alg: method, typ: 'JWT' })}.${encoded(claims)}`
    return `${signed}.${signature(method, signKey, signed).toString('base64url')}`
  }

  /** Returns undefined if the token is not one of ours, has expired, or is not valid yet. */
  read(token: string, now: number): Claims | undefined {
    const claims = this.remembered.get(token) ?? this.verified(token)
    if (claims === undefined) return undefined
    const { nbf = -Infinity, exp = Infinity } = claims
    if (now < nbf * 1000 || now >= exp * 1000) return undefined
    if (this.remembered.size >= rememberedMax) this.remembered.clear()
    this.remembered.set(token, claims)
    return claims
  }

  private verified(token: string): Claims | undefined {
    const { method, verifyKey } = this.settings
    const [head = '', body = '', signed = '', ...more] = token.split('.')
    const { alg } = Object(decoded(head)) as { readonly alg?: unknown }
    // The token must not be able to choose the algorithm that verifies it.
    if (alg !== method || more.length > 0) return undefined
    if (!isSigned(method, verifyKey, `${head}.${body}`, Buffer.from(signed, 'base64url'))) return undefined
    const { username, revision, exp, nbf } = Object(decoded(body)) as Record<string, unknown>
    if (typeof username !== 'string' || typeof revision !== 'number') return undefined
    if (exp !== undefined && typeof exp !== 'number') return undefined
    if (nbf !== undefined && typeof nbf !== 'number') return undefined
    return { username, revision, ...(exp === undefined ? {} : { exp }), ...(nbf === undefined ? {} : { nbf }) }
  }
}

function encoded(value: object): string {
  return Buffer.from(JSON.stringify(value)).toString('base64url')
}

function decoded(text: string): unknown {
  try {
    return JSON.parse(Buffer.from(text, 'base64url').toString())
  } catch (error) {
    if (isInstance(error, SyntaxError)) return undefined
    throw error
  }
}

/** For example, `RS256` uses `sha256`. EdDSA has a built-in hash. */
function hashOf(method: string): string | undefined {
  return method === 'EdDSA' ? undefined : `sha${method.slice(2)}`
}

function options(method: string, key: KeyObject): SignKeyObjectInput {
  if (method.startsWith('PS'))
    return { key, padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: constants.RSA_PSS_SALTLEN_DIGEST }
  return { key, dsaEncoding: 'ieee-p1363' }
}

function signature(method: string, key: KeyObject, text: string): Buffer {
  if (method.startsWith('HS'))
    return createHmac(hashOf(method) ?? '', key)
      .update(text)
      .digest()
  return sign(hashOf(method), Buffer.from(text), options(method, key))
}

function isSigned(method: string, key: KeyObject, text: string, given: Buffer): boolean {
  if (!method.startsWith('HS')) return verify(hashOf(method), Buffer.from(text), options(method, key), given)
  const right = signature(method, key, text)
  return right.length === given.length && timingSafeEqual(right, given)
}
