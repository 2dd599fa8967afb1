import { crc32, isSameBytes, type NodeId, type Signature, type Signs } from '../../core/index.ts'
import { Copies } from '../copies.ts'

/**
 * Unforgeable signatures for simulations, without keys and at the cost of a checksum. Signed statements are kept in a
 * table to which only the signer's port can write.
 *
 * Use one instance per world. A Byzantine node has its own port, and can only repeat signatures that it has received.
 */
export class VirtualSignatures {
  /** The statements that each node has signed, by their checksum. */
  private readonly signed = new Map<NodeId, Map<number, Uint8Array[]>>()
  private readonly copies = new Copies()

  /** Returns the `sign` and `verify` functions for one node's environment. */
  port(self: NodeId): Signs {
    return {
      sign: (statement) => this.sign(self, statement),
      verify: (signer, statement, signature) => this.verify(signer, statement, signature),
    }
  }

  /** Records that `signer` has signed the statement. The signature is just the statement's checksum, in four bytes. */
  private sign(signer: NodeId, statement: Uint8Array): Signature {
    const checksum = crc32(statement) | 0
    const byChecksum = this.signed.get(signer) ?? new Map<number, Uint8Array[]>()
    this.signed.set(signer, byChecksum)

    const statements = byChecksum.get(checksum) ?? []
    if (!includes(statements, statement)) byChecksum.set(checksum, [...statements, this.copies.of(statement)])
    return bytesOf(checksum)
  }

  /** A statement is filed under its checksum, so finding it there also proves that the signature is that checksum. */
  private verify(signer: NodeId, statement: Uint8Array, signature: Signature): boolean {
    if (signature.length !== 4) return false

    let checksum = 0
    for (let i = 0; i < 4; i++) checksum = (checksum << 8) | (signature[i] ?? 0)
    return includes(this.signed.get(signer)?.get(checksum) ?? [], statement)
  }
}

function includes(statements: readonly Uint8Array[], statement: Uint8Array): boolean {
  return statements.some((other) => isSameBytes(other, statement))
}

/** Returns the checksum's four bytes, the highest first. */
function bytesOf(checksum: number): Signature {
  const bytes = new Uint8Array(4)
  for (let i = 0; i < 4; i++) bytes[i] = checksum >>> (24 - 8 * i)
  return bytes
}
