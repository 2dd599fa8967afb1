import { Writer, type NodeId, type Signature, type Signs } from '../../core/index.ts'
import type { Value } from './synchronous.ts'

/** A value with a chain of signatures, starting with that of the node that proposed it. */
export interface SignedValue {
  readonly value: Value
  readonly signatures: readonly SignatureOf[]
}

export interface SignatureOf {
  readonly signer: NodeId
  readonly signature: Signature
}

/** Data that is signed together with the value, so that the signature is not valid anywhere else. */
export interface Scope {
  readonly protocol: string
  readonly instance: string
  /** The proposing node. Without it, a signature would also be valid for the same value from another sender. */
  readonly sender: NodeId
}

/** An environment that can sign as the node `self`, and verify other nodes' signatures. */
export type SigningEnvironment = Signs & { readonly self: NodeId }

/** Returns a copy of the signed value with this node's signature appended. */
export function countersigned(env: SigningEnvironment, scope: Scope, { value, signatures }: SignedValue): SignedValue {
  const signature = env.sign(statementOf(scope, value))
  return { value, signatures: [...signatures, { signer: env.self, signature }] }
}

/** Whether all signatures are valid, come from different nodes, and start with the sender's. */
export function isSound(
  env: Signs,
  nodes: readonly NodeId[],
  scope: Scope,
  { value, signatures }: SignedValue,
): boolean {
  const signers = new Set(signatures.map(({ signer }) => signer))
  if (signatures[0]?.signer !== scope.sender || signers.size < signatures.length) return false

  const statement = statementOf(scope, value)
  return signatures.every(({ signer, signature }) => nodes.includes(signer) && env.verify(signer, statement, signature))
}

/** Each string is length-prefixed, so different scopes or values never have the same encoding. */
function statementOf({ protocol, instance, sender }: Scope, value: Value): Uint8Array {
  const out = new Writer(64)
  for (const text of [protocol, instance, sender, value]) out.text(text)
  return out.written.slice()
}
