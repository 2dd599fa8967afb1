import { assert, type NodeId } from '../../core/index.ts'
import { countersigned, isSound } from '../lock-step/index.ts'
import type {
  Incoming,
  Outgoing,
  Scope,
  SignedValue,
  SigningEnvironment,
  Synchronous,
  Value,
} from '../lock-step/index.ts'
import type { Message } from './messages.ts'

/** Options for `DolevStrong`. Every node must use the same values. */
export interface DolevStrongOptions {
  /** A unique name for this broadcast. It is signed with each value, so signatures cannot be reused in another. */
  readonly instance: string
  /** The node whose value the others agree on. */
  readonly sender: NodeId
  /** The number of faulty nodes to tolerate, including the sender. It can be any number below n. */
  readonly faults: number
}

/** The state of a `DolevStrong` node. */
export interface DolevStrongState {
  /** The values accepted so far. At most two are kept, because two already prove that the sender is faulty. */
  readonly extracted: readonly Value[]
  /** Values to sign and forward in the next round. */
  readonly relay: readonly SignedValue[]
}

/** Two different values already prove that the sender is faulty. */
const extractedMax = 2

/**
 * Authenticated Byzantine broadcast (Dolev and Strong 1983). It tolerates any number f of faulty nodes, and takes f + 1
 * rounds. Run it with `LockStep`.
 *
 * The sender signs its value. A node that accepts ("extracts") a value adds its own signature, and forwards the value
 * in the next round. After the last round, a node that has extracted exactly one value decides it.
 */
export class DolevStrong implements Synchronous<DolevStrongState, Message> {
  readonly rounds: number
  private readonly env: SigningEnvironment
  private readonly nodes: readonly NodeId[]
  private readonly sender: NodeId
  /** The data that is signed with each value, so that a signature is valid only in this broadcast. */
  private readonly scope: Scope

  /** `nodes` lists all nodes, including this one. */
  constructor(env: SigningEnvironment, nodes: readonly NodeId[], { instance, sender, faults }: DolevStrongOptions) {
    assert(Number.isSafeInteger(faults) && faults >= 0 && faults < nodes.length, 'Dolev-Strong: 0 ≤ f < n')
    assert(nodes.includes(sender), 'the sender must be one of the nodes')

    this.rounds = faults + 1
    this.env = env
    this.nodes = nodes
    this.sender = sender
    this.scope = { protocol: 'dolev-strong', instance, sender }
  }

  initial(value: Value | undefined): DolevStrongState {
    if (this.env.self !== this.sender || value === undefined) return { extracted: [], relay: [] }
    return { extracted: [value], relay: [{ value, signatures: [] }] }
  }

  /** Forwards each extracted value once, in the next round, to every node that has not signed it. */
  send({ relay }: DolevStrongState): Outgoing<Message>[] {
    return relay.flatMap((signed) => {
      const message = countersigned(this.env, this.scope, signed)
      const signers = new Set(message.signatures.map(({ signer }) => signer))
      return this.nodes.filter((id) => !signers.has(id)).map((to) => ({ to, message }))
    })
  }

  /**
   * Extracts each new value whose signatures are valid (`isSound`). A value that arrives in round r needs at least r
   * signatures, so that faulty nodes cannot hold it back until it is too late to forward. A value from the last round
   * needs no forwarding: of its f + 1 signers, one is honest, and has sent the value to all others already.
   */
  receive(state: DolevStrongState, round: number, incoming: readonly Incoming<Message>[]): DolevStrongState {
    const extracted = [...state.extracted]
    const relay: SignedValue[] = []
    for (const { message } of incoming) {
      if (extracted.length === extractedMax || extracted.includes(message.value)) continue
      if (message.signatures.length < round || !isSound(this.env, this.nodes, this.scope, message)) continue

      extracted.push(message.value)
      if (round < this.rounds) relay.push(message)
    }
    return { extracted, relay }
  }

  /** Returns the accepted value. If there are none or two, the sender is faulty, and this returns undefined. */
  decision({ extracted }: DolevStrongState): Value | undefined {
    return extracted.length === 1 ? extracted[0] : undefined
  }

  /** The most messages that an honest node sends to another in one round: one for each extracted value. */
  mostMessages(): number {
    return extractedMax
  }
}
