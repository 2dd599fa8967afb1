import { createHash, generateKeyPairSync, randomBytes, sign } from 'node:crypto'
import type { KeyObject, X509Certificate } from 'node:crypto'
import { encodeHost, encodeUri } from './alternative-names.ts'
import { bits, boolean, implicit, integer, objectId, octets, sequence, tagged, time } from './der.ts'
import { distinguishedName, subjectText } from './subject.ts'

// Creates X.509 certificates (RFC 5280) for `synod certificates create` and `--auto-tls`. Node.js can read certificates
// but not create them, so they are encoded here with der.ts. `spki` is a public key as a SubjectPublicKeyInfo in DER.

/** The OIDs of the extended key usages. */
export const purposeIds = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2' } as const
export type Purpose = keyof typeof purposeIds

/** The contents of a new certificate. */
export interface CertificateRequest {
  /** The owner's name. */
  readonly commonName: string
  /** When it becomes valid. */
  readonly from: Date
  /** When it expires. */
  readonly to: Date
  /** The extended key usages. */
  readonly purposes: readonly Purpose[]
  /** DNS names and IP addresses. */
  readonly hosts: readonly string[]
  readonly uris: readonly string[]
}

/** A certificate and its key, both PEM. */
export interface Issued {
  readonly certificate: string
  readonly key: string
}

/** The certificate and key of the signer. */
export interface Authority {
  readonly certificate: X509Certificate
  readonly key: KeyObject
}

const oid = {
  ecdsaWithSha256: '1.2.840.10045.4.3.2',
  subjectKeyId: '2.5.29.14',
  keyUsage: '2.5.29.15',
  alternativeNames: '2.5.29.17',
  basicConstraints: '2.5.29.19',
  authorityKeyId: '2.5.29.35',
  extendedKeyUsage: '2.5.29.37',
} as const

const signatureAlgorithm = sequence(objectId(oid.ecdsaWithSha256))

/** Creates a self-signed CA that may sign certificates, but not intermediate CAs. */
export function createAuthority(commonName: string, from: Date, to: Date): Issued {
  const { publicKey, privateKey } = newKeys()
  const spki = publicKey.export({ type: 'spki', format: 'der' })
  const name = distinguishedName(commonName)

  const extensions = [
    // This is a CA (true), and no other CA (0) may follow it in a chain.
    extension(oid.basicConstraints, sequence(boolean(true), integer(0n)), 'critical'),
    // keyCertSign and cRLSign are bits 5 and 6, counted from the left. The 1 is the number of unused bits after them.
    extension(oid.keyUsage, bits(Uint8Array.of(0b0000_0110), 1), 'critical'),
    extension(oid.subjectKeyId, octets(keyId(spki))),
  ]

  return toPem(privateKey, signCertificate({ issuer: name, subject: name, from, to, spki, extensions }, privateKey))
}

/** Creates a key and its certificate (RFC 5280). Uses ECDSA with P-256, which all common software accepts. */
export function issue(request: CertificateRequest, authority: Authority): Issued {
  const { publicKey, privateKey } = newKeys()
  const spki = publicKey.export({ type: 'spki', format: 'der' })
  const names = [...request.hosts.map(encodeHost), ...request.uris.map(encodeUri)]

  const extensions = [
    // Empty constraints mean that this is not a CA.
    extension(oid.basicConstraints, sequence(), 'critical'),
    // digitalSignature is bit 0, counted from the left. The 7 is the number of unused bits after it.
    extension(oid.keyUsage, bits(Uint8Array.of(0b1000_0000), 7), 'critical'),
    extension(oid.extendedKeyUsage, sequence(...request.purposes.map((purpose) => objectId(purposeIds[purpose])))),
    extension(oid.subjectKeyId, octets(keyId(spki))),
    // The tag 0 marks the field that identifies the authority by its key.
    extension(oid.authorityKeyId, sequence(implicit(0, keyId(spkiOf(authority.certificate))))),
  ]
  if (names.length > 0) extensions.push(extension(oid.alternativeNames, sequence(...names)))

  const { from, to, commonName } = request
  // The authority comes from `createAuthority`, so its full name can be rebuilt from its common name.
  const issuer = distinguishedName(subjectText(authority.certificate.subject))
  const subject = distinguishedName(commonName)
  return toPem(privateKey, signCertificate({ issuer, subject, from, to, spki, extensions }, authority.key))
}

interface ToBeSigned {
  readonly issuer: Uint8Array
  readonly subject: Uint8Array
  readonly from: Date
  readonly to: Date
  readonly spki: Uint8Array
  readonly extensions: readonly Uint8Array[]
}

/**
 * Encodes a certificate's fields in the order of RFC 5280 §4.1, signs them with `key`, and returns the whole in DER.
 */
function signCertificate({ issuer, subject, from, to, spki, extensions }: ToBeSigned, key: KeyObject): Uint8Array {
  const body = sequence(
    tagged(0, integer(2n)), // The version. 2 stands for X.509 version 3.
    integer(serialNumber()),
    signatureAlgorithm,
    issuer,
    sequence(time(from), time(to)),
    subject,
    spki,
    tagged(3, sequence(...extensions)),
  )
  return sequence(body, signatureAlgorithm, bits(sign('sha256', body, key)))
}

/**
 * A random serial number of 127 bits that is never 0. At least 64 random bits are required (CA/Browser Forum, §7.1).
 */
function serialNumber(): bigint {
  const random128Bits = BigInt(`0x${randomBytes(16).toString('hex')}`)
  return (random128Bits >> 1n) | 1n
}

function newKeys(): { readonly publicKey: KeyObject; readonly privateKey: KeyObject } {
  return generateKeyPairSync('ec', { namedCurve: 'P-256' })
}

function toPem(key: KeyObject, certificate: Uint8Array): Issued {
  const base64 = Buffer.from(certificate).toString('base64')
  const lines = base64.match(/.{1,64}/g) ?? []
  return {
    certificate: `-----BEGIN CERTIFICATE-----\n${lines.join('\n')}\n-----END CERTIFICATE-----\n`,
    key: key.export({ type: 'pkcs8', format: 'pem' }),
  }
}

/** Software that does not understand a critical extension must reject the certificate. It may ignore the others. */
function extension(id: string, content: Uint8Array, critical?: 'critical'): Uint8Array {
  const criticality = critical === undefined ? [] : [boolean(true)]
  return sequence(objectId(id), ...criticality, octets(content))
}

/** The usual SHA-1 of the public key's bits (RFC 5280 §4.2.1.2). It is only an identifier, so SHA-1 is safe here. */
function keyId(spki: Uint8Array): Uint8Array {
  // A P-256 public key is the last 65 bytes of its SubjectPublicKeyInfo.
  return createHash('sha1').update(spki.subarray(-65)).digest()
}

function spkiOf(certificate: X509Certificate): Uint8Array {
  return certificate.publicKey.export({ type: 'spki', format: 'der' })
}
