import type { X509Certificate } from 'node:crypto'
import { Malformed } from 'synod/internal/core'
import { isOf } from 'synod/internal/runtime'
import { subjectText } from './certificates/certificate.ts'

// Reads certificate revocation lists (CRLs), and checks the other side's certificate against them. Node.js has no
// parser for CRLs, so this file has a small DER reader. A list and a certificate both have the form
//
//     SEQUENCE { SEQUENCE { the signed fields }, signature algorithm, signature }

/** The revoked serial numbers of each issuer. */
export type Revocations = ReadonlyMap<string, ReadonlySet<bigint>>

/** One item of DER (X.690 §8.1). */
interface Item {
  readonly tag: number
  readonly content: Buffer
}

const tags = { integer: 0x02, utcTime: 0x17, generalizedTime: 0x18, sequence: 0x30 } as const
/** DER does not allow this form of a length. */
const indefiniteLength = 0x80

/**
 * Returns why a verified certificate must be refused: it was revoked, or an intermediate or CA above it was, or its
 * chain cannot be followed to a trusted CA. Returns undefined if it is acceptable.
 */
export function revocationProblem(
  leaf: X509Certificate,
  authorities: readonly X509Certificate[],
  revoked: Revocations,
): string | undefined {
  if (revoked.size === 0) return undefined

  const describe = ({ subject, serialNumber }: X509Certificate): string =>
    `${subjectText(subject)}, serial number ${serialNumber}`
  // As in etcd, a leaf is revoked if its serial number is on any list, whoever issued that list.
  if ([...revoked.values()].some((serials) => serials.has(serialOf(leaf.serialNumber))))
    return `its certificate was revoked (${describe(leaf)})`

  // Walk up to the trusted CAs. The loop also visits the certificates that it adds.
  const chain = new Set([leaf])
  for (const certificate of chain) {
    if (certificate.issuerCertificate !== undefined) chain.add(certificate.issuerCertificate)
    for (const authority of authorities) if (isOf(certificate, authority)) chain.add(authority)
    if (isListed(certificate, revoked)) return `a CA of its certificate was revoked (${describe(certificate)})`
  }

  return authorities.some((authority) => chain.has(authority))
    ? undefined
    : 'its intermediates cannot be checked for revocation'
}

/**
 * Whether the certificate is on its own issuer's list. The issuer must match, because many CAs count from the same
 * number, and a revoked leaf must not lock out a whole CA that happens to have its serial number.
 */
function isListed(certificate: X509Certificate, revoked: Revocations): boolean {
  const serial = serialOf(certificate.serialNumber)
  try {
    return [...revoked].some(
      ([issuer, serials]) => serials.has(serial) && issuer === issuerIn(signedFields(certificate.raw)),
    )
  } catch (error) {
    // OpenSSL also accepts encodings other than DER. The issuer is then unknown, so the matching number alone counts.
    if (error instanceof Malformed) return true
    throw error
  }
}

/**
 * Reads one certificate revocation list in DER, or several in PEM (RFC 5280 §5.1). Throws `Malformed` for anything
 * else. As in etcd, the file is trusted: its signature and dates are not checked.
 */
export function readRevocations(file: Buffer): Revocations {
  const text = file.toString('latin1')
  const blocks = [...text.matchAll(/-----BEGIN X509 CRL-----([^-]*)-----END X509 CRL-----/g)]
  if (blocks.length !== text.split('-----BEGIN X509 CRL').length - 1) throw new Malformed('a PEM block has no end')
  const lists = blocks.length === 0 ? [file] : blocks.map(([, base64 = '']) => Buffer.from(base64, 'base64'))

  const revoked = new Map<string, Set<bigint>>()
  for (const fields of lists.map(signedFields)) {
    const issuer = issuerIn(fields)
    for (const serial of serialsIn(fields)) revoked.set(issuer, (revoked.get(issuer) ?? new Set()).add(serial))
  }
  return revoked
}

/** The signed fields of a certificate or a list. */
function signedFields(der: Buffer): Item[] {
  const [whole, ...more] = itemsIn(der)
  if (more.length > 0) throw new Malformed('more bytes follow the list')
  return childrenOf(childrenOf(whole)[0])
}

/**
 * The issuer's name, in a form for comparing: case, spacing and the type of string do not count (RFC 5280 §7.1). Among
 * the signed fields, the first sequence is the signature algorithm, and the second is the issuer.
 */
function issuerIn(fields: readonly Item[]): string {
  const [, name] = fields.filter(({ tag }) => tag === tags.sequence)
  const values = childrenOf(name).flatMap(({ content }) =>
    itemsIn(content).map((pair) => childrenOf(pair)[1]?.content.toString()),
  )
  return values
    .join()
    .toLowerCase()
    .replaceAll(/[\s\p{Cc}]/gu, '')
}

/** The serial numbers that a list revokes. Throws `Malformed` if the fields are those of a certificate instead. */
function serialsIn(fields: readonly Item[]): bigint[] {
  // The entries follow the times of this update and the next. A certificate has no time at this level.
  const time = fields.findLastIndex(({ tag }) => tag === tags.utcTime || tag === tags.generalizedTime)
  if (time < 0) throw new Malformed('it has no time of issue')

  const entries = fields[time + 1]
  if (entries?.tag !== tags.sequence) return []
  return childrenOf(entries).map((entry) => {
    const [serial] = childrenOf(entry)
    if (serial?.tag !== tags.integer || serial.content.length === 0)
      throw new Malformed('an entry has no serial number')
    return BigInt.asIntN(8 * serial.content.length, BigInt(`0x${serial.content.toString('hex')}`))
  })
}

/** Converts `X509Certificate.serialNumber`. Some CAs have issued negative numbers. */
function serialOf(hexadecimal: string): bigint {
  return hexadecimal.startsWith('-') ? -BigInt(`0x${hexadecimal.slice(1)}`) : BigInt(`0x${hexadecimal}`)
}

function childrenOf(item: Item | undefined): Item[] {
  if (item?.tag !== tags.sequence) throw new Malformed('expected an ASN.1 sequence')
  return itemsIn(item.content)
}

/** Splits DER into items. Each has a tag, a length and its content. A length above 127 is preceded by its own size. */
function itemsIn(bytes: Buffer): Item[] {
  const items: Item[] = []
  let at = 0
  while (at < bytes.length) {
    const [tag = 0, first = indefiniteLength] = bytes.subarray(at, at + 2)
    const lengthBytes = first < 0x80 ? 0 : first - 0x80
    const start = at + 2 + lengthBytes
    if (first === indefiniteLength || lengthBytes > 4 || start > bytes.length)
      throw new Malformed('an ASN.1 length is invalid')

    const length = lengthBytes === 0 ? first : bytes.readUIntBE(at + 2, lengthBytes)
    at = start + length
    if (at > bytes.length) throw new Malformed('it is cut off')
    items.push({ tag, content: bytes.subarray(start, at) })
  }
  return items
}
