import { createPrivateKey, createPublicKey, createSecretKey, X509Certificate } from 'node:crypto'
import type { KeyObject } from 'node:crypto'
import { UsageError } from '../base/exit.ts'
import { readStartupFile } from '../base/input.ts'

interface JwtKeys {
  readonly verifyKey: KeyObject
  readonly signKey: KeyObject | undefined
}

/** Anyone who has one token can guess a shorter secret offline (RFC 7518, §3.2). */
const secretBytesMin = 32
/** RFC 7518, §3.3. */
const rsaBitsMin = 2048
/** The elliptic curve that each ES method needs. */
const curves: Readonly<Record<string, string>> = { ES256: 'P-256', ES384: 'P-384', ES512: 'P-521' }
/** The standard names of the curves, by the names that OpenSSL reports. */
const opensslCurves: Readonly<Record<string, string>> = { prime256v1: 'P-256', secp384r1: 'P-384', secp521r1: 'P-521' }

const makeSecret = 'create a secret with: openssl rand -base64 64'

/**
 * Reads the keys for the signing method of `--auth-token jwt`. The HS methods use one shared secret, and the others a
 * key pair. Throws a `UsageError` if others could forge tokens with the keys, or if the member would refuse its own
 * tokens.
 */
export function readJwtKeys(method: string, publicFile: string | undefined, privateFile: string | undefined): JwtKeys {
  if (method.startsWith('HS')) {
    if (privateFile === undefined)
      throw new UsageError(`${method} needs a shared secret in priv-key, and does not use pub-key: ${makeSecret}`)
    const secret = readSecret(privateFile)
    return { verifyKey: secret, signKey: secret }
  }

  const signKey = privateFile === undefined ? undefined : readKey(method, 'priv-key', privateFile)
  const derived = signKey === undefined ? undefined : createPublicKey(signKey)
  const verifyKey = publicFile === undefined ? derived : readKey(method, 'pub-key', publicFile)

  if (verifyKey === undefined)
    throw new UsageError('jwt needs priv-key, or pub-key if this member only verifies tokens')
  if (derived?.equals(verifyKey) === false) {
    throw new UsageError(
      `pub-key ${publicFile} is not the public key of priv-key ${privateFile}, so no token would be accepted: ` +
        'use the matching file, or leave pub-key out',
    )
  }

  return { verifyKey, signKey }
}

function readSecret(file: string): KeyObject {
  const bytes = readKeyFile('priv-key', file)
  const refuse = (fault: string): never => {
    throw new UsageError(`priv-key ${file} ${fault}, so anyone could forge tokens: ${makeSecret}`)
  }

  const isBlank = bytes.every((byte) => byte <= 0x20)
  if (isBlank) refuse('is empty')
  if (isPublic(bytes)) refuse('is a public key or a certificate')
  if (bytes.length < secretBytesMin) refuse(`has only ${bytes.length} of the required ${secretBytesMin} bytes`)
  return createSecretKey(bytes)
}

/**
 * Whether the file is a public key or a certificate, in PEM, OpenSSH, JWK or DER. A file that also has a private key is
 * still a secret. In a JWK, "kty" marks any key, and "d" or "k" holds its private part.
 */
function isPublic(bytes: Buffer): boolean {
  const text = bytes.toString('latin1')
  if (/PRIVATE KEY-----|"[dk]"\s*:/.test(text)) return false
  if (/BEGIN [A-Z\d ]*(?:PUBLIC KEY|CERTIFICATE)|^(?:ssh|ecdsa-sha2)-\S+ AAAA|"kty"\s*:/.test(text)) return true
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

function readKey(method: string, option: 'pub-key' | 'priv-key', file: string): KeyObject {
  const bytes = readKeyFile(option, file)
  let key: KeyObject
  try {
    key = option === 'priv-key' ? createPrivateKey(bytes) : createPublicKey(bytes)
  } catch (error) {
    const wanted = option === 'priv-key' ? 'an unencrypted private key' : 'a public key or a certificate'
    throw new UsageError(`${option} ${file} is not ${wanted} in PEM format`, { cause: error })
  }

  const needed = unmetNeed(method, key)
  if (needed !== undefined) throw new UsageError(`${method} needs ${needed}, but ${option} ${file} is ${describe(key)}`)
  return key
}

/** Describes the key that the method needs; undefined if this key fits. */
function unmetNeed(method: string, key: KeyObject): string | undefined {
  const { asymmetricKeyType: type, asymmetricKeyDetails: details = {} } = key
  if (method === 'EdDSA') return type === 'ed25519' ? undefined : 'an Ed25519 key'
  if (method.startsWith('ES'))
    return curveOf(key) === curves[method] ? undefined : `an EC key on curve ${curves[method]}`

  // An RSA-PSS key may be restricted to one hash and a minimum salt length. JWT's salt is as long as the hash.
  const hashBits = Number(method.slice('RS'.length))
  const { hashAlgorithm = `sha${hashBits}`, mgf1HashAlgorithm = hashAlgorithm, saltLength = 0 } = details
  const fitsPss =
    hashAlgorithm === `sha${hashBits}` && mgf1HashAlgorithm === hashAlgorithm && saltLength <= hashBits / 8
  const isRsa = type === 'rsa' || (type === 'rsa-pss' && method.startsWith('PS') && fitsPss)
  return isRsa && (details.modulusLength ?? 0) >= rsaBitsMin ? undefined : `an RSA key of at least ${rsaBitsMin} bits`
}

function curveOf({ asymmetricKeyDetails }: KeyObject): string | undefined {
  const name = asymmetricKeyDetails?.namedCurve
  return name === undefined ? undefined : (opensslCurves[name] ?? name)
}

function describe(key: KeyObject): string {
  const curve = curveOf(key)
  const bits = key.asymmetricKeyDetails?.modulusLength
  if (curve !== undefined) return `an EC key on curve ${curve}`
  return `a key of type ${key.asymmetricKeyType}${bits === undefined ? '' : ` with ${bits} bits`}`
}

function readKeyFile(option: string, file: string): Buffer {
  return readStartupFile(file, `${option} ${file}`, { bytes: 1_000_000 })
}
