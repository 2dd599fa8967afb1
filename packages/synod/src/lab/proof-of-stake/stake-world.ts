import type { NodeId } from '../../core/index.ts'
import {
  defaultProofOfStakeOptions,
  type Block,
  type Branch,
  type Durable,
  type Message,
  type ProofOfStakeOptions,
} from '../../protocols/proof-of-stake/index.ts'
import type { VirtualSignatures } from '../../simulator/index.ts'
import { ChainWorld } from '../chains/chain-world.ts'
import type { ManualWorldOptions } from '../../testing/manual-world.ts'
import { SimulatedValidator } from './simulated-validator.ts'

export interface StakeWorldOptions extends ManualWorldOptions {
  readonly rules?: Partial<ProofOfStakeOptions>
  /** The nodes that run here. Default: all validators. */
  readonly nodes?: readonly NodeId[]
  readonly signatures?: VirtualSignatures
  /** The slot in which the nodes start. */
  readonly slot?: number
}

const slotsPerEpoch = 4

/** The rules of a chain with these validators, each with the same stake. */
export function rulesFor(validators: readonly NodeId[], rules: Partial<ProofOfStakeOptions> = {}): ProofOfStakeOptions {
  const all = (amount: number): Record<NodeId, number> => Object.fromEntries(validators.map((id) => [id, amount]))
  const genesis = { ...defaultProofOfStakeOptions.genesis, balances: all(10), stakes: all(32_000_000) }
  return { ...defaultProofOfStakeOptions, genesis, slotsPerEpoch, ...rules }
}

/** Validators in lockstep: each slot's block arrives before its votes, which arrive before the next slot. */
export class StakeWorld extends ChainWorld<SimulatedValidator, Message, Durable, Block, Branch> {
  readonly rules: ProofOfStakeOptions
  slot: number

  constructor(validators: readonly NodeId[], options: StakeWorldOptions = {}) {
    const rules = rulesFor(validators, options.rules)
    const { nodes = validators, slot = 0, signatures } = options
    const begins = rules.genesis.time * 1000 + slot * rules.blockInterval
    super(nodes, begins, (env, ids) => new SimulatedValidator(env, ids, rules), signatures, options)
    this.rules = rules
    this.slot = slot
  }

  get epoch(): number {
    return Math.floor(this.slot / this.rules.slotsPerEpoch)
  }

  pass(slots: number): void {
    const { genesis, blockInterval } = this.rules
    for (let i = 0; i < slots; i++) {
      this.slot++
      this.now = genesis.time * 1000 + this.slot * blockInterval
      this.fireAll('slot')
      this.now += blockInterval / 2
      this.fireAll('vote')
    }
  }

  /** Advances until `holds` returns true. Returns false if that takes more than `epochsMax` epochs. */
  passUntil(holds: () => boolean, epochsMax: number): boolean {
    for (let left = epochsMax * this.rules.slotsPerEpoch; left > 0 && !holds(); left--) this.pass(1)
    return holds()
  }
}
