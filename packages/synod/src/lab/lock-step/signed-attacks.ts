// Attacks by Byzantine nodes (traitors) on the simulated signed broadcasts, Dolev-Strong and SM(m). These algorithms
// tolerate f traitors, and take f + 1 rounds. A valid message in round r is a value with a chain of at least r
// signatures from different nodes, of which the first is the sender's. An honest node that accepts a new value adds its
// own signature, and relays the value in the next round. The traitors can sign with each other's keys, but no others.

import type { SignedValue, Value } from '../../protocols/lock-step/index.ts'
import { allFlaws, ChainSigner, type Flaw } from './chain-signer.ts'
import { anyOf, type Attacks, type Conspiracy, type Lie, type Strategy } from './traitors.ts'

/** What the attacks need to know about an algorithm whose messages are signed values. */
export interface SignedTarget {
  /** The algorithm's name. A signature covers it, and so is valid for no other algorithm. */
  readonly protocol: string
  /** The name of this broadcast, which a signature covers too. */
  readonly instance: string
  /** The values that a sender may propose. */
  readonly values: readonly Value[]
  /** Whether honest nodes must reject any value that is not in `values`. */
  readonly hasOnlyTheseValues: boolean
}

/** A flaw is a way in which a message can be invalid, such as a forged signature. Returns those that apply here. */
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
 * The strategies of one run's traitors. Each public method returns one: a function that says what the traitor `self`
 * sends in a round, given the `correct` messages that it would send if it were honest.
 */
class SignedTraitors {
  /** Says which nodes are traitors, and has their keys. `conspiracy.choose(n)` returns a random integer below n. */
  private readonly conspiracy: Conspiracy
  private readonly values: readonly Value[]
  private readonly flaws: readonly Flaw[]
  /** Signs chains. `signers` lists all the traitors. If the sender is one of them (`hasSender`), it comes first. */
  private readonly chains: ChainSigner

  constructor(conspiracy: Conspiracy, target: SignedTarget) {
    const { protocol, instance, values } = target
    this.conspiracy = conspiracy
    this.values = values
    this.flaws = flawsOf(target)
    this.chains = new ChainSigner(conspiracy, { protocol, instance, sender: conspiracy.sender })
  }

  /**
   * Keeps a value hidden for as long as possible, and then shows it to one honest node, the "confidant". With k
   * traitors, the chain has k signatures, so round k is the last in which it is valid. If k = f, the confidant can
   * relay the value only in the very last round.
   *
   * In half of the runs, the sender first gives all honest nodes another value, the "decoy". The traitors also send
   * invalid messages throughout. If the sender is honest, they cannot begin a chain, and send only those.
   */
  lateReveal(): Strategy<SignedValue> {
    const { conspiracy, chains, values } = this
    const { signers, hasSender } = chains
    if (!hasSender) return this.forgery()

    const hidden = anyOf(conspiracy, values)
    const confidant = anyOf(conspiracy, conspiracy.honest)
    const hasDecoy = conspiracy.choose(2) === 0
    const otherValues = values.filter((value) => value !== hidden)
    const decoy = anyOf(conspiracy, otherValues)
    const sendInvalid = this.forgery()

    return (self, round) => {
      const lies: Lie<SignedValue>[] = []

      const sendsDecoy = hasDecoy && round === 1 && self === conspiracy.sender
      if (sendsDecoy) lies.push(...conspiracy.honest.map((to) => ({ to, message: chains.sign(decoy, [self]) })))

      const reveals = round === signers.length && self === signers.at(-1)
      if (reveals) lies.push({ to: confidant, message: chains.sign(hidden, signers) })

      // `sendInvalid` ignores the messages that an honest node would send, so it gets an empty list of them.
      return [...lies, ...sendInvalid(self, round, [])]
    }
  }

  /**
   * Tells different honest nodes different values, each with a valid chain. That takes the sender's key, and at least
   * as many traitors as the round's number. Otherwise, a traitor just drops half of its correct messages.
   */
  equivocation(): Strategy<SignedValue> {
    const { conspiracy, chains, values } = this
    const { signers, hasSender } = chains

    return (_self, round, correct) => {
      if (!hasSender || round > signers.length) return correct.filter(() => conspiracy.choose(2) === 0)

      // Each honest node gets up to two messages: it is listed twice, and each entry is kept with a chance of 2 in 5.
      const receivers = [...conspiracy.honest, ...conspiracy.honest].filter(() => conspiracy.choose(5) < 2)
      return receivers.map((to) => {
        // The chain has any valid length: at least `round` signatures, and at most those of all traitors.
        const chainLength = round + conspiracy.choose(signers.length - round + 1)
        return { to, message: chains.sign(anyOf(conspiracy, values), signers.slice(0, chainLength)) }
      })
    }
  }

  /** Sends each honest node an invalid message. If the traitors have enough keys, it is valid except for one flaw. */
  forgery(): Strategy<SignedValue> {
    const { conspiracy, values, flaws } = this

    return (_self, round) =>
      conspiracy.honest.flatMap((to) => {
        const flaw = anyOf(conspiracy, flaws)
        const message = this.chains.buildFlawed(flaw, anyOf(conspiracy, values), round)
        return message === undefined ? [] : [{ to, message, flaw }]
      })
  }
}
