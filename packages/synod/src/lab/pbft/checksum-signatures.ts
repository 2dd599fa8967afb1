import { crc32, encodeUtf8, isSameBytes, type NodeId, type Signature, type Signs } from '../../core/index.ts'

// Cheap, deterministic stand-ins for signatures: the checksum of the signer's name and the statement. Anyone could
// compute one, so the code that plays the faulty replicas must itself refrain from signing in an honest replica's name.

/** The checksum of each signer's name, with which the checksums of its statements begin. */
const nameChecksums = new Map<NodeId, number>()

function signatureOf(signer: NodeId, statement: Uint8Array): Signature {
  let nameChecksum = nameChecksums.get(signer)
  if (nameChecksum === undefined) {
    nameChecksum = crc32(encodeUtf8(signer))
    nameChecksums.set(signer, nameChecksum)
  }

  const checksum = crc32(statement, nameChecksum)
  return Uint8Array.of(checksum >>> 24, checksum >>> 16, checksum >>> 8, checksum)
}

/** Returns the `sign` and `verify` functions of the node `self`. */
export function checksumSignatures(self: NodeId): Signs {
  return {
    sign: (statement) => signatureOf(self, statement),
    verify: (signer, statement, signature) => isSameBytes(signature, signatureOf(signer, statement)),
  }
}
