import type { NodeId } from '../../core/index.ts'
import { countersigned, type Scope, type SignedValue, type Value } from '../../protocols/lock-step/index.ts'
import { anyOf, type Attacks, type Conspiracy, type Lie, type Strategy } from './traitors.ts'

/** What the attacks need to know about an algorithm whose messages are signed values. */
export interface SignedTarget {
  readonly protocol: string
  readonly instance: string
  readonly values: readonly Value[]
  /** Whether honest nodes must reject all other values. */
  readonly hasOnlyTheseValues: boolean
}

const allFlaws = [
  'one signature too few',
  'a repeated signer',
  'a first signer other than the sender',
  'a forged signature',
  'a signer from outside the group',
  'the signatures of another instance',
  'the signatures of another value',
  'a value that is not allowed',
] as const
type Flaw = (typeof allFlaws)[number]

function flawsOf({ hasOnlyTheseValues }: SignedTarget): readonly Flaw[] {
  return allFlaws.filter((flaw) => hasOnlyTheseValues || flaw !== 'a value that is not allowed')
}

/** The attacks on Dolev-Strong and SM(m). */
export function signedAttacks(target: SignedTarget): Attacks<SignedValue> {
  return {
    strategies: {
      'late reveal': (conspiracy) => new SignedTraitors(conspiracy, target).lateReveal(),
      equivocation: (conspiracy) => new SignedTraitors(conspiracy, target).equivocation(),
      forgery: (conspiracy) => new SignedTraitors(conspiracy, target).forgery(),
    },
    strongest: 'late reveal',
    flaws: flawsOf(target),
  }
}

/**
 * The strategies of one simulated run's traitors. A valid message in round r is a value with a chain of r signatures
 * from different nodes, of which the first is the sender's. The traitors can sign with each other's keys, but with no
 * others.
 */
class SignedTraitors {
  private readonly conspiracy: Conspiracy
  private readonly values: readonly Value[]
  private readonly flaws: readonly Flaw[]
  private readonly scope: Scope
  /** The traitors, beginning with the sender if it is one. */
  private readonly signers: readonly NodeId[]

  constructor(conspiracy: Conspiracy, target: SignedTarget) {
    const { protocol, instance, values } = target
    const { sender, traitors } = conspiracy
    this.conspiracy = conspiracy
    this.values = values
    this.flaws = flawsOf(target)
    this.scope = { protocol, instance, sender }
    this.signers = [...traitors.filter((id) => id === sender), ...traitors.filter((id) => id !== sender)]
  }

  /**
   * Shows a value to one honest node, in the last round for which the traitors have enough signatures. With f traitors,
   * the others learn it in the very last round. In half of the runs, all have received another value before.
   * Invalid messages accompany the attack.
   */
  lateReveal(): Strategy<SignedValue> {
    const { conspiracy, signers, values } = this
    if (!this.hasSender) return this.forgery()

    const hidden = anyOf(conspiracy, values)
    const confidant = anyOf(conspiracy, conspiracy.honest)
    const hasDecoy = conspiracy.choose(2) === 0
    const decoy = anyOf(
      conspiracy,
      values.filter((value) => value !== hidden),
    )
    const forge = this.forgery()

    return (self, round) => {
      const lies: Lie<SignedValue>[] = []
      if (hasDecoy && round === 1 && self === conspiracy.sender)
        lies.push(...conspiracy.honest.map((to) => ({ to, message: this.sign(decoy, [self]) })))
      if (round === signers.length && self === signers.at(-1))
        lies.push({ to: confidant, message: this.sign(hidden, signers) })
      return [...lies, ...forge(self, round, [])]
    }
  }

  /**
   * Sends any value to any honest node, with enough signatures. If the traitors lack the sender or enough signatures,
   * they instead drop half of the messages that they should relay.
   */
  equivocation(): Strategy<SignedValue> {
    const { conspiracy, signers, values } = this

    return (_self, round, correct) => {
      if (!this.hasSender || round > signers.length) return correct.filter(() => conspiracy.choose(2) === 0)

      // Each honest node is listed twice, and each entry is kept with a chance of 2 in 5. So it gets up to two
      // messages.
      const receivers = [...conspiracy.honest, ...conspiracy.honest].filter(() => conspiracy.choose(5) < 2)
      return receivers.map((to) => {
        const count = round + conspiracy.choose(signers.length - round + 1)
        return { to, message: this.sign(anyOf(conspiracy, values), signers.slice(0, count)) }
      })
    }
  }

  /** Sends only invalid messages. Where the traitors have the keys for it, a message has just one flaw. */
  forgery(): Strategy<SignedValue> {
    const { conspiracy, values, flaws } = this

    return (_self, round) =>
      conspiracy.honest.flatMap((to) => {
        const flaw = anyOf(conspiracy, flaws)
        const message = this.buildFlawed(flaw, anyOf(conspiracy, values), round)
        return message === undefined ? [] : [{ to, message, flaw }]
      })
  }

  /** Returns undefined if the traitors cannot build such a message in this round. */
  private buildFlawed(flaw: Flaw, value: Value, round: number): SignedValue | undefined {
    const { conspiracy, signers, scope } = this
    const { sender } = conspiracy
    const enough = signers.slice(0, round)
    const tooFew = signers.slice(0, round - 1)

    if (flaw === 'a first signer other than the sender') {
      const first = signers.find((id) => id !== sender)
      return first === undefined ? undefined : this.sign(value, [first, ...signers.filter((id) => id !== first)])
    }
    if (flaw === 'a forged signature') return this.forgeSignatures(value, round)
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
        return this.sign('surrender', enough)
    }
  }

  /** Fills the chain with made-up signatures of honest nodes. */
  private forgeSignatures(value: Value, round: number): SignedValue {
    const { sender, honest } = this.conspiracy
    const genuine = this.hasSender ? this.signers.slice(0, round - 1) : []
    const victims = [...new Set([sender, ...honest])].filter((id) => !genuine.includes(id))

    const madeUp = victims.slice(0, round - genuine.length).map((signer) => ({ signer, signature: new Uint8Array(4) }))
    return { value, signatures: [...this.sign(value, genuine).signatures, ...madeUp] }
  }

  /** Whether the traitors have the sender among them, and so can begin a valid chain. */
  private get hasSender(): boolean {
    return this.signers[0] === this.conspiracy.sender
  }

  private sign(value: Value, signers: readonly NodeId[], scope = this.scope): SignedValue {
    let message: SignedValue = { value, signatures: [] }
    for (const self of signers)
      message = countersigned({ self, ...this.conspiracy.signatures.port(self) }, scope, message)
    return message
  }
}
