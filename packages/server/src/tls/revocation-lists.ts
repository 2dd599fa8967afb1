import type { X509Certificate } from 'node:crypto'
import { Malformed } from 'synod/internal/core'
import { childrenOf, itemsIn, tags, type Item } from './certificates/der-reader.ts'

// Reads certificate revocation lists (CRLs). Node.js has no parser for them, so their DER is taken apart here. A list
// and a certificate both have the form
//
//     SEQUENCE { SEQUENCE { the signed fields }, signature algorithm, signature }

/** The revoked serial numbers, by the normalized name of their issuer (see `issuerOf`). */
export type Revocations = ReadonlyMap<string, ReadonlySet<bigint>>

/**
 * Reads one certificate revocation list in DER, or several in PEM (RFC 5280 §5.1). Throws `Malformed` for anything
 * else. As in etcd, the file is trusted: its signature and dates are not checked.
 */
export function readRevocations(file: Buffer): Revocations {
  const text = file.toString('latin1')
  const blocks = [...text.matchAll(/-----BEGIN X509 CRL-----([^-]*)-----END X509 CRL-----/g)]
  const begunBlocks = text.split('-----BEGIN X509 CRL').length - 1
  if (blocks.length !== begunBlocks) throw new Malformed('a PEM block has no end')
  // A file without PEM blocks must be a single list in DER.
  const lists = blocks.length === 0 ? [file] : blocks.map(([, base64 = '']) => Buffer.from(base64, 'base64'))

  const revoked = new Map<string, Set<bigint>>()
  for (const fields of lists.map(signedFields)) {
    const issuer = issuerIn(fields)
    for (const serial of serialsIn(fields)) {
      const serials = revoked.get(issuer) ?? new Set()
      serials.add(serial)
      revoked.set(issuer, serials)
    }
  }
  return revoked
}

/** The normalized name of a certificate's issuer. Throws `Malformed` if the certificate is not strict DER. */
export function issuerOf(certificate: X509Certificate): string {
  return issuerIn(signedFields(certificate.raw))
}

/** The signed fields of a certificate or a list. */
function signedFields(der: Buffer): Item[] {
  const [whole, ...more] = itemsIn(der)
  if (more.length > 0) throw new Malformed('more bytes follow the list')
  const [signed] = childrenOf(whole)
  return childrenOf(signed)
}

/**
 * The issuer's name, in a form for comparing: case, spacing and the type of string do not count (RFC 5280 §7.1). Among
 * the signed fields, the first sequence is the signature algorithm, and the second is the issuer.
 */
function issuerIn(fields: readonly Item[]): string {
  const [, name] = fields.filter(({ tag }) => tag === tags.sequence)
  // A name is a sequence of sets, and each set has pairs of a type and a value. Only the values are compared.
  const pairs = childrenOf(name).flatMap((set) => itemsIn(set.content))
  const values = pairs.map((pair) => {
    const [, value] = childrenOf(pair)
    return value?.content.toString()
  })
  return values
    .join()
    .toLowerCase()
    .replaceAll(/[\s\p{Cc}]/gu, '')
}

/** The serial numbers that a list revokes. Throws `Malformed` if the fields are those of a certificate instead. */
function serialsIn(fields: readonly Item[]): bigint[] {
  // A list has the time of its issue, perhaps the time of its next update, and then the entries if there are any. A
  // certificate has no time among these fields, because its dates are nested in a sequence.
  const lastTimeIndex = fields.findLastIndex(({ tag }) => tag === tags.utcTime || tag === tags.generalizedTime)
  if (lastTimeIndex < 0) throw new Malformed('it has no time of issue')

  const entries = fields[lastTimeIndex + 1]
  if (entries?.tag !== tags.sequence) return []
  return childrenOf(entries).map((entry) => {
    const [serial] = childrenOf(entry)
    if (serial?.tag !== tags.integer || serial.content.length === 0)
      throw new Malformed('an entry has no serial number')
    // A DER integer is signed, in two's complement.
    return BigInt.asIntN(8 * serial.content.length, BigInt(`0x${serial.content.toString('hex')}`))
  })
}
