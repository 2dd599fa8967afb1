import { createPrivateKey, createPublicKey, createSecretKey, X509Certificate } from 'node:crypto'
import type { AsymmetricKeyDetails, KeyObject } from 'node:crypto'
import { isSameKey } from 'synod/internal/runtime'
import { UsageError } from '../base/exit.ts'
import { readStartupFile } from '../base/input.ts'

// Reads the keys with which a cluster member signs and verifies its clients' JSON Web Tokens (JWT). The operator
// configures them as in etcd:
//
//   --auth-token jwt,sign-method=RS256,priv-key=FILE,pub-key=FILE
//
// The signing method is a family followed by the size of its hash in bits. The families are HS (a shared secret), RS
// and PS (RSA with two kinds of padding), and ES (elliptic curves). The method EdDSA has no size.

interface JwtKeys {
  readonly verifyKey: KeyObject
  /** Undefined if this member only verifies tokens. */
  readonly signKey: KeyObject | undefined
}

/** If a secret is shorter than this, anyone who has a token could find the secret by brute force (RFC 7518, §3.2). */
const secretBytesMin = 32
/** Required by RFC 7518, §3.3. */
const rsaBitsMin = 2048
const curvesByMethod: Readonly<Record<string, string>> = { ES256: 'P-256', ES384: 'P-384', ES512: 'P-521' }
/** Node.js reports a key's curve under OpenSSL's name, which differs from the standard one. */
const curvesByOpensslName: Readonly<Record<string, string>> = {
  prime256v1: 'P-256',
  secp384r1: 'P-384',
  secp521r1: 'P-521',
}

const secretAdvice = 'create a secret with: openssl rand -base64 64'

/**
 * Reads the files given as `pub-key` and `priv-key`. Throws a `UsageError` if the keys do not fit the signing method or
 * each other, or if they are so weak that others could forge tokens.
 */
export function readJwtKeys(method: string, publicFile: string | undefined, privateFile: string | undefined): JwtKeys {
  if (method.startsWith('HS')) {
    if (privateFile === undefined)
      throw new UsageError(`${method} needs a shared secret in priv-key, and does not use pub-key: ${secretAdvice}`)
    const secret = readSecret(privateFile)
    return { verifyKey: secret, signKey: secret }
  }

  const signKey = privateFile === undefined ? undefined : readKey(method, 'priv-key', privateFile)
  const publicHalfOfSignKey = signKey === undefined ? undefined : createPublicKey(signKey)
  const verifyKey = publicFile === undefined ? publicHalfOfSignKey : readKey(method, 'pub-key', publicFile)

  if (verifyKey === undefined)
    throw new UsageError('jwt needs priv-key, or pub-key if this member only verifies tokens')
  if (publicHalfOfSignKey !== undefined && !isSameKey(publicHalfOfSignKey, verifyKey)) {
    throw new UsageError(
      `pub-key ${publicFile} is not the public key of priv-key ${privateFile}, so no token would be accepted: ` +
        'use the matching file, or leave pub-key out',
    )
  }

  return { verifyKey, signKey }
}

/** Reads the shared secret of an HS method. The file's bytes are the secret. */
function readSecret(file: string): KeyObject {
  const bytes = readKeyFile('priv-key', file)
  const refuse = (problem: string): never => {
    throw new UsageError(`priv-key ${file} ${problem}, so anyone could forge tokens: ${secretAdvice}`)
  }

  const asciiSpace = 0x20
  const hasOnlySpacesAndControlCharacters = bytes.every((byte) => byte <= asciiSpace)
  if (hasOnlySpacesAndControlCharacters) refuse('is empty')
  if (isPublicKeyOrCertificate(bytes)) refuse('is a public key or a certificate')
  if (bytes.length < secretBytesMin) refuse(`has only ${bytes.length} of the required ${secretBytesMin} bytes`)
  return createSecretKey(bytes)
}

/** "-----BEGIN PRIVATE KEY-----" and its variants. */
const pemPrivateKey = /PRIVATE KEY-----/
const pemPublicKeyOrCertificate = /BEGIN [A-Z\d ]*(?:PUBLIC KEY|CERTIFICATE)/
/** For example, "ssh-ed25519 AAAA...". */
const opensshPublicKey = /^(?:ssh|ecdsa-sha2)-\S+ AAAA/
/** Every JSON Web Key (JWK) has the field "kty". */
const anyJwk = /"kty"\s*:/
/** The fields "d" and "k" hold the secret part of a JWK. */
const secretJwk = /"[dk]"\s*:/

/** Whether a file holds only public key material. Such a file is no use as a secret, because others may have it. */
function isPublicKeyOrCertificate(bytes: Buffer): boolean {
  const text = bytes.toString('latin1')
  if (pemPrivateKey.test(text) || secretJwk.test(text)) return false
  if (pemPublicKeyOrCertificate.test(text) || opensshPublicKey.test(text) || anyJwk.test(text)) return true

  // The binary DER format has no marker to search for, so try to parse the file.
  return (
    canParse(() => createPublicKey({ key: bytes, format: 'der', type: 'spki' })) ||
    canParse(() => new X509Certificate(bytes))
  )
}

function canParse(parse: () => unknown): boolean {
  try {
    parse()
    return true
  } catch {
    return false
  }
}

/** Reads one half of a key pair, and checks that it fits the signing method. */
function readKey(method: string, option: 'pub-key' | 'priv-key', file: string): KeyObject {
  const bytes = readKeyFile(option, file)
  let key: KeyObject
  try {
    key = option === 'priv-key' ? createPrivateKey(bytes) : createPublicKey(bytes)
  } catch (error) {
    const wanted = option === 'priv-key' ? 'an unencrypted private key' : 'a public key or a certificate'
    throw new UsageError(`${option} ${file} is not ${wanted} in PEM format`, { cause: error })
  }

  const requirement = unmetRequirement(method, key)
  if (requirement !== undefined)
    throw new UsageError(`${method} needs ${requirement}, but ${option} ${file} is ${describe(key)}`)
  return key
}

/** Returns undefined if the key fits the method. Otherwise, describes the kind of key that the method needs. */
function unmetRequirement(method: string, key: KeyObject): string | undefined {
  const { asymmetricKeyType: type, asymmetricKeyDetails: details = {} } = key
  if (method === 'EdDSA') return type === 'ed25519' ? undefined : 'an Ed25519 key'
  if (method.startsWith('ES')) {
    const requiredCurve = curvesByMethod[method]
    return curveOf(key) === requiredCurve ? undefined : `an EC key on curve ${requiredCurve}`
  }

  // The remaining families are RS and PS. Both accept a plain RSA key, and PS also accepts a key made for PSS padding.
  const isUsableRsa = type === 'rsa' || (type === 'rsa-pss' && method.startsWith('PS') && pssKeyAllows(method, details))
  const isLongEnough = (details.modulusLength ?? 0) >= rsaBitsMin
  return isUsableRsa && isLongEnough ? undefined : `an RSA key of at least ${rsaBitsMin} bits`
}

/**
 * An RSA-PSS key may restrict how it is used: it may name the hash for the message, the hash for the padding (MGF1),
 * and a minimum salt length. Returns whether the key allows what the method does. PS256, for example, uses SHA-256 for
 * both hashes, and a salt that is as long as the hash.
 */
function pssKeyAllows(method: string, restrictions: AsymmetricKeyDetails): boolean {
  const hashBits = Number(method.slice('PS'.length))
  const hash = `sha${hashBits}`
  // The defaults make a missing restriction pass.
  const { hashAlgorithm = hash, mgf1HashAlgorithm = hash, saltLength: saltBytesMin = 0 } = restrictions
  return hashAlgorithm === hash && mgf1HashAlgorithm === hash && saltBytesMin <= hashBits / 8
}

/** Returns the standard name of the key's elliptic curve, or undefined if it is not an EC key. */
function curveOf({ asymmetricKeyDetails }: KeyObject): string | undefined {
  const name = asymmetricKeyDetails?.namedCurve
  return name === undefined ? undefined : (curvesByOpensslName[name] ?? name)
}

function describe(key: KeyObject): string {
  const curve = curveOf(key)
  const bits = key.asymmetricKeyDetails?.modulusLength
  if (curve !== undefined) return `an EC key on curve ${curve}`
  return `a key of type ${key.asymmetricKeyType}${bits === undefined ? '' : ` with ${bits} bits`}`
}

function readKeyFile(option: string, file: string): Buffer {
  const nameInErrors = `${option} ${file}`
  const sizeLimit = { bytes: 1_000_000 }
  return readStartupFile(file, nameInErrors, sizeLimit)
}
