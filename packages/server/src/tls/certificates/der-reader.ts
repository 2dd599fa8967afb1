import { Malformed } from 'synod/internal/core'

// Splits DER (X.690) into its items, which is all that reading a certificate revocation list needs.

/** One item of DER (X.690 §8.1). */
export interface Item {
  readonly tag: number
  readonly content: Buffer
}

export const tags = { integer: 0x02, utcTime: 0x17, generalizedTime: 0x18, sequence: 0x30 } as const
/** As the first byte of a length, this stands for an unknown length, which DER does not allow. */
const indefiniteLength = 0x80

/** The items in a sequence. Throws `Malformed` for anything else. */
export function childrenOf(item: Item | undefined): Item[] {
  if (item?.tag !== tags.sequence) throw new Malformed('expected an ASN.1 sequence')
  return itemsIn(item.content)
}

/**
 * Splits DER into items. Each has a tag byte, a length and its content. A length up to 127 is a single byte. For a
 * longer one, the first byte is 0x80 plus the number of bytes that follow and hold the length.
 */
export function itemsIn(bytes: Buffer): Item[] {
  const items: Item[] = []
  let at = 0
  while (at < bytes.length) {
    // If the bytes end after the tag, the default makes the check below fail.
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
