import type { NodeId, Signs } from '../core/index.ts'

/**
 * Signs in this node's name, and throws if the signature does not verify. A node does not verify its own journal
 * again, so one block or vote that it signed with the wrong key would keep it apart from the others for good.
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
