import type { NodeId } from './contract.ts'

/**
 * A node's signature of a statement. Protocols treat it as opaque and immutable. Signing is deterministic. A signature
 * has 64 bytes in production (Ed25519), and fewer in the simulator and the model checker.
 */
export type Signature = Uint8Array

/**
 * Lets a protocol sign and verify statements. Each node has only its own private key, so it can verify every node's
 * signatures but cannot forge them.
 *
 * Begin each statement with the names of the protocol and its instance, so that the signature cannot be replayed
 * elsewhere.
 *
 * Both calls are synchronous. The host may verify signatures in advance on other threads, in which case `verify`
 * returns the cached result.
 */
export interface Signs {
  /**
   * Signs as this node. The protocol need not wait for the disk first: a signature leaves the node only in a message,
   * and `Environment.send` delays messages until all earlier records are durable.
   */
  sign(statement: Uint8Array): Signature
  /**
   * Whether `signer` signed exactly this statement. Returns false if the signer is unknown or the signature is
   * malformed.
   */
  verify(signer: NodeId, statement: Uint8Array, signature: Signature): boolean
}
