import type { NodeId, Signs } from '../core/index.ts'

/**
 * Signs in this node's name, and throws if the signature does not verify, which means that the node has the wrong key.
 *
 * The mistake must be caught before the signature is stored. A node trusts its own journal after a restart, so it would
 * keep a block or vote that all other nodes reject, and would stay apart from them even once its key is corrected.
 */
export function ownSigner(env: Signs & { readonly self: NodeId }): Pick<Signs, 'sign'> {
  return {
    sign: (statement) => {
      const signature = env.sign(statement)
      if (env.verify(env.self, statement, signature)) return signature

      throw new Error(
        `the signing key of ${env.self} does not match its public key: start it with its own private key, and check ` +
          'that the public keys include its name',
      )
    },
  }
}
