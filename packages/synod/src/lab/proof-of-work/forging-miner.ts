import { bitsOf, signPayment, targetOf, tellOthers, type Payment, type PaymentOrder } from '../../chain/index.ts'
import { present, type NodeId, type Signs, type TimerName } from '../../core/index.ts'
import {
  blockOf,
  isSolved,
  medianTime,
  type Block,
  type BlockContent,
  type ProofOfWorkEnvironment,
  type ProofOfWorkOptions,
} from '../../protocols/proof-of-work/index.ts'
import { SimulatedMiner } from './simulated-miner.ts'

// A block has its proof of work if its hash is small enough for its _target_, so a larger target is easier to meet. The
// field `bits` holds the target in a compact form. `targetOf` and `bitsOf` convert between the two.

/** Tries nonces until the block's hash meets its target. With `meetsTarget: false`, until the hash misses it. */
function mine(content: BlockContent, { meetsTarget }: { readonly meetsTarget: boolean }): Block {
  const target = present(targetOf(content.bits), 'a forged block has a target')
  for (let nonce = 0; ; nonce++) {
    const block = blockOf(content, nonce)
    if (isSolved(block.id, target) === meetsTarget) return block
  }
}

/**
 * A miner that also sends forged blocks, to test whether the other nodes enforce the rules. Each forged block breaks
 * one rule, by as little as possible. It extends the miner's chain, so a node that fails to check that rule adopts it.
 */
export class ForgingMiner extends SimulatedMiner {
  private readonly signer: Signs

  constructor(env: ProofOfWorkEnvironment & Signs, nodes: readonly NodeId[], options: ProofOfWorkOptions) {
    super(env, nodes, options)
    this.signer = env
  }

  override timeout(timer: TimerName): void {
    super.timeout(timer)

    // The timer `head` makes a miner announce its newest block. One time in three, this one also sends a forged block.
    if (timer !== 'head') return
    const sendsForgery = this.env.choose(3) === 0
    if (!sendsForgery) return

    const block = this.forge()
    tellOthers(this, { type: 'blocks', blocks: [block], wanted: block.id })
  }

  private forge(): Block {
    // Start from the valid block that this miner is working on.
    const valid = { ...present(this.state.candidate, 'a miner has a candidate'), payments: [] }
    const flaws = this.flawsOf(valid)

    // Either the content gets one of the flaws, or it stays valid and the block lacks the proof of work.
    const choice = this.env.choose(flaws.length + 1)
    if (choice === flaws.length) return mine(valid, { meetsTarget: false })

    const flaw = present(flaws[choice], 'the choice is a flaw')
    return mine({ ...valid, ...flaw() }, { meetsTarget: true })
  }

  /** Lists functions that each return a change which makes the block invalid. */
  private flawsOf(valid: BlockContent): readonly (() => Partial<BlockContent>)[] {
    const { chain, env, options } = this
    const head = present(chain.tree.get(chain.head), 'the head is in the tree')
    const target = present(targetOf(valid.bits), 'a candidate has a target')
    // An account numbers its payments. `sequence` is the number of the last one, so the next must have `sequence + 1`.
    const { balance, sequence } = chain.ledger.account(env.self)
    const onlyPayment = (change: Partial<PaymentOrder>): Partial<BlockContent> => ({ payments: [this.payment(change)] })
    // If the limit on payments is high, a block that exceeds it would only slow down the run. In that case the entry
    // for "too many payments" below adds none, and its block is simply valid.
    const tooMany = options.paymentsMax < 100 ? options.paymentsMax + 1 : 0

    return [
      // A target that is too easy or too hard.
      () => ({ bits: bitsOf(target * 2n) }),
      () => ({ bits: bitsOf(target / 2n) }),
      // A time that is too early: it must be later than the median time of the last blocks.
      () => ({ time: medianTime(head, chain.tree) }),
      // A time, in seconds, just beyond the `aheadMax` milliseconds by which a block may be ahead of a node's clock. It
      // is valid for the nodes whose clocks are ahead of this miner's.
      () => ({ time: Math.max(valid.time, Math.floor((env.date() + options.aheadMax) / 1000) + 1) }),
      // An invalid name for the block's miner.
      () => ({ producer: 'not a name' }),
      // Too many payments, an unsigned one, and the same one twice.
      () => ({ payments: Array.from({ length: tooMany }, (_, i) => this.payment({ sequence: sequence + 1 + i })) }),
      () => ({ payments: [{ ...this.payment({}), signature: new Uint8Array() }] }),
      () => ({ payments: [this.payment({}), this.payment({})] }),
      // A payment that overdraws the account, is empty, skips a number, has expired, or is meant for another chain.
      () => onlyPayment({ amount: balance + 1 }),
      () => onlyPayment({ amount: 0 }),
      () => onlyPayment({ sequence: sequence + 2 }),
      () => onlyPayment({ expiry: head.height }),
      () => onlyPayment({ chain: 'another chain' }),
    ]
  }

  /** The miner's next payment to itself, with these changes. `expiry` is the last height at which it is valid. */
  private payment(change: Partial<PaymentOrder>): Payment {
    const { ledger } = this.chain
    const { self } = this.env
    const sequence = ledger.account(self).sequence + 1
    const order = { chain: ledger.chain, from: self, to: self, amount: 1, sequence, expiry: ledger.height + 1 }
    return signPayment({ ...order, ...change }, this.signer)
  }
}
