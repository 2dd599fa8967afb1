import { crc32, isSameBytes, type NodeId, type Signature, type Signs } from '../../core/index.ts'
import { Copies } from '../copies.ts'

const signatureBytes = 4

/** The statements that one node has signed. Different statements can have the same checksum, so each has a list. */
type StatementsByChecksum = Map<number, Uint8Array[]>

/**
 * Digital signatures for simulations. They need no keys, and cost only a checksum. All nodes of a simulation must share
 * one instance.
 *
 * A signature is simply the checksum of the signed statement, which anyone can compute. It still cannot be forged,
 * because this class remembers which statements each node has signed, and verification looks the statement up. A node
 * can sign only in its own name, so even a Byzantine node can do no more than repeat what another node has signed.
 */
export class VirtualSignatures {
  private readonly statementsBySigner = new Map<NodeId, StatementsByChecksum>()
  /**
   * Copies byte arrays cheaply. A statement is stored as a copy, so that later changes to the original do not count.
   */
  private readonly copies = new Copies()

  /** Returns the `sign` and `verify` functions for the node `self`. */
  port(self: NodeId): Signs {
    return {
      sign: (statement) => this.sign(self, statement),
      verify: (signer, statement, signature) => this.verify(signer, statement, signature),
    }
  }

  private sign(signer: NodeId, statement: Uint8Array): Signature {
    // `| 0` converts to a signed 32-bit integer, which is also what `decodeChecksum` returns.
    const checksum = crc32(statement) | 0
    const byChecksum = this.statementsBySigner.get(signer) ?? new Map<number, Uint8Array[]>()
    this.statementsBySigner.set(signer, byChecksum)

    const alreadySigned = byChecksum.get(checksum) ?? []
    if (!includesStatement(alreadySigned, statement))
      byChecksum.set(checksum, [...alreadySigned, this.copies.of(statement)])

    return encodeChecksum(checksum)
  }

  private verify(signer: NodeId, statement: Uint8Array, signature: Signature): boolean {
    if (signature.length !== signatureBytes) return false

    // There is no need to compute the statement's checksum. A wrong signature leads to a list without the statement.
    const candidates = this.statementsBySigner.get(signer)?.get(decodeChecksum(signature)) ?? []
    return includesStatement(candidates, statement)
  }
}

function includesStatement(statements: readonly Uint8Array[], wanted: Uint8Array): boolean {
  return statements.some((statement) => isSameBytes(statement, wanted))
}

/** Writes the checksum in big-endian order. A `Uint8Array` keeps only the lowest 8 bits of each value. */
function encodeChecksum(checksum: number): Signature {
  const signature = new Uint8Array(signatureBytes)
  signature[0] = checksum >>> 24
  signature[1] = checksum >>> 16
  signature[2] = checksum >>> 8
  signature[3] = checksum
  return signature
}

function decodeChecksum(signature: Signature): number {
  let checksum = 0
  for (let i = 0; i < signatureBytes; i++) checksum = (checksum << 8) | (signature[i] ?? 0)
  return checksum
}
