// Builds the signed messages that Byzantine nodes (traitors) send in two simulated broadcasts: Dolev-Strong, and SM(m),
// the Byzantine generals' algorithm with signed messages. A valid message in round r is a value with a chain of at
// least r signatures from different nodes, of which the first is the sender's. The traitors can sign with each other's
// keys, but no others.

import type { NodeId } from '../../core/index.ts'
import { countersigned, type Scope, type SignedValue, type Value } from '../../protocols/lock-step/index.ts'
import { anyOf, type Conspiracy } from './traitors.ts'

/** The ways in which a traitor's message can be invalid. */
export const allFlaws = [
  'one signature too few',
  'a repeated signer',
  'a first signer other than the sender',
  'a forged signature',
  'a signer from outside the group',
  'the signatures of another instance',
  'the signatures of another value',
  'a value that is not allowed',
] as const
export type Flaw = (typeof allFlaws)[number]

/** Signs valid and invalid chains with the keys of one run's traitors. */
export class ChainSigner {
  /** The traitors, beginning with the sender if it is one. */
  readonly signers: readonly NodeId[]
  /** Whether the traitors have the sender among them, and so can begin a valid chain. */
  readonly hasSender: boolean
  /** What the traitors share: who is the sender, who is honest, their keys, and a source of random choices. */
  private readonly conspiracy: Conspiracy
  /** What a signature covers besides the value: the protocol, the broadcast's instance, and its sender. */
  private readonly scope: Scope

  constructor(conspiracy: Conspiracy, scope: Scope) {
    const { sender, traitors } = conspiracy
    this.conspiracy = conspiracy
    this.scope = scope
    this.signers = [...traitors.filter((id) => id === sender), ...traitors.filter((id) => id !== sender)]
    this.hasSender = this.signers[0] === sender
  }

  /** Returns the value with a chain of these nodes' signatures, in this order. */
  sign(value: Value, signers: readonly NodeId[], scope: Scope = this.scope): SignedValue {
    let message: SignedValue = { value, signatures: [] }
    for (const signer of signers) {
      // `port` returns the functions that sign with this node's key. `countersigned` appends one signature.
      const signingFunctions = this.conspiracy.signatures.port(signer)
      message = countersigned({ self: signer, ...signingFunctions }, scope, message)
    }
    return message
  }

  /** Builds a message with this flaw. Returns undefined if the traitors cannot do that in this round. */
  buildFlawed(flaw: Flaw, value: Value, round: number): SignedValue | undefined {
    const { conspiracy, signers, scope } = this
    const { sender } = conspiracy
    // A valid chain has at least `round` signatures.
    const enough = signers.slice(0, round)
    const tooFew = signers.slice(0, round - 1)

    // These two flaws do not need the sender's key.
    if (flaw === 'a first signer other than the sender') {
      const first = signers.find((id) => id !== sender)
      return first === undefined ? undefined : this.sign(value, [first, ...signers.filter((id) => id !== first)])
    }
    if (flaw === 'a forged signature') return this.forgeSignatures(value, round)

    // All the others do. In round 1, the sender's is the only signature, so there is no later signer to tamper with.
    if (!this.hasSender) return undefined
    switch (flaw) {
      case 'one signature too few':
        return this.sign(value, tooFew)
      case 'a repeated signer':
        return round === 1 ? undefined : this.sign(value, [...tooFew, anyOf(conspiracy, tooFew)])
      case 'a signer from outside the group':
        return round === 1 ? undefined : this.sign(value, [...tooFew, 'stranger'])
      case 'the signatures of another instance':
        return this.sign(value, enough, { ...scope, instance: 'another' })
      case 'the signatures of another value':
        return { value, signatures: this.sign('another', enough).signatures }
      case 'a value that is not allowed':
        // The usual values are orders such as "attack" and "retreat".
        return this.sign('surrender', enough)
    }
  }

  /**
   * Returns a chain of up to `round` signatures. If the sender is a traitor, it begins with genuine ones. The rest are
   * made up in other nodes' names. Each of those is four zero bytes, the length of a simulated signature.
   */
  private forgeSignatures(value: Value, round: number): SignedValue {
    const { sender, honest } = this.conspiracy
    const genuine = this.hasSender ? this.signers.slice(0, round - 1) : []
    const victims = [...new Set([sender, ...honest])].filter((id) => !genuine.includes(id))

    const madeUp = victims.slice(0, round - genuine.length).map((signer) => ({ signer, signature: new Uint8Array(4) }))
    return { value, signatures: [...this.sign(value, genuine).signatures, ...madeUp] }
  }
}
