import { readList, writeList, type Reader, type Writer } from '../../core/index.ts'
import type { AlgorithmCodec } from './codec.ts'
import type { SignatureOf, SignedValue } from './signed-value.ts'

// The wire format of a `SignedValue`: the value, followed by the list of signers, each with its signature.

/**
 * The smallest encoded signature: the signer's name and the signature each begin with a length of four bytes.
 * `readList` uses this to reject a list that claims more items than the input can hold.
 */
const leastSignatureBytes = 8

function readSignature(input: Reader): SignatureOf {
  // `input.bytes()` is a view of the input's buffer, so copy it.
  return { signer: input.text(), signature: input.bytes().slice() }
}

function writeSignature({ signer, signature }: SignatureOf, out: Writer): void {
  out.text(signer)
  out.bytes(signature)
}

/** Returns an `AlgorithmCodec` for algorithms whose messages are `SignedValue`s. */
export function signedValueCodec(protocol: string): AlgorithmCodec<SignedValue> {
  return {
    protocol,
    write({ value, signatures }, out) {
      out.text(value)
      writeList(signatures, writeSignature, out)
    },
    read(input) {
      const value = input.text()
      const signatures = readList(input, leastSignatureBytes, readSignature)
      return { value, signatures }
    },
  }
}
