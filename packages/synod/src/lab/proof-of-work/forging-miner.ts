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

/** Tries nonces until the block's hash meets its target, or until it misses it. */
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
    // At one in three of its periodic announcements of the head, it also sends a forged block.
    if (timer !== 'head' || this.env.choose(3) > 0) return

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
    const { balance, sequence } = chain.ledger.account(env.self)
    const onlyPayment = (change: Partial<PaymentOrder>): Partial<BlockContent> => ({ payments: [this.payment(change)] })
    // If the limit on payments is high, a block that exceeds it would only slow down the run. In that case the entry
    // for "too many payments" below adds none, and its block is simply valid.
    const tooMany = options.paymentsMax < 100 ? options.paymentsMax + 1 : 0

    return [
      // A target that is too easy or too hard, and a time that is too early.
      () => ({ bits: bitsOf(target * 2n) }),
      () => ({ bits: bitsOf(target / 2n) }),
      () => ({ time: medianTime(head, chain.tree) }),
      // A time too far in the future. It is valid for the nodes whose clocks are ahead.
      () => ({ time: Math.max(valid.time, Math.floor((env.date() + options.aheadMax) / 1000) + 1) }),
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

  /** The miner's next payment to itself, with these changes. */
  private payment(change: Partial<PaymentOrder>): Payment {
    const { ledger } = this.chain
    const { self } = this.env
    const sequence = ledger.account(self).sequence + 1
    const order = { chain: ledger.chain, from: self, to: self, amount: 1, sequence, expiry: ledger.height + 1 }
    return signPayment({ ...order, ...change }, this.signer)
  }
}
