import { overlay, type Milliseconds, type NodeId } from '../../core/index.ts'
import {
  defaultProofOfStakeOptions,
  type Block,
  type Branch,
  type Durable,
  type Message,
  type ProofOfStakeOptions,
} from '../../protocols/proof-of-stake/index.ts'
import { ChainWorld } from '../chains/chain-world.ts'
import type { ManualEnvironment } from '../../testing/manual-environment.ts'
import type { ManualWorldOptions } from '../../testing/manual-world.ts'
import { SimulatedValidator } from './simulated-validator.ts'

export interface StakeWorldOptions extends ManualWorldOptions {
  readonly rules?: Partial<ProofOfStakeOptions>
  /** The nodes that run here. Default: all validators. */
  readonly nodes?: readonly NodeId[]
  /** The slot in which the nodes start. */
  readonly slot?: number
}

const slotsPerEpoch = 4

/** The rules of a chain with these validators, each with the same stake. */
export function rulesFor(validators: readonly NodeId[], rules: Partial<ProofOfStakeOptions> = {}): ProofOfStakeOptions {
  const forEachValidator = (amount: number): Record<NodeId, number> =>
    Object.fromEntries(validators.map((id) => [id, amount]))
  const genesis = {
    ...defaultProofOfStakeOptions.genesis,
    balances: forEachValidator(10),
    stakes: forEachValidator(32_000_000),
  }
  return { ...defaultProofOfStakeOptions, genesis, slotsPerEpoch, ...rules }
}

/**
 * A network of validators for tests and scripted attacks. Time stands still until the script calls `pass`. The
 * validators then run in lockstep: each slot's block arrives before its votes, which arrive before the next slot.
 */
export class StakeWorld extends ChainWorld<SimulatedValidator, Message, Durable, Block, Branch> {
  readonly rules: ProofOfStakeOptions
  /** How far each node's date is ahead of the world's. Default: 0. */
  readonly clockErrors: Map<NodeId, Milliseconds>
  /** The current slot. */
  slot: number
  /** The slot in which the nodes started. The base class's clock, `now`, counts from there. */
  private readonly firstSlot: number

  constructor(validators: readonly NodeId[], options: StakeWorldOptions = {}) {
    const rules = rulesFor(validators, options.rules)
    const { nodes = validators, slot = 0 } = options

    // The genesis time is in seconds.
    const startDate = rules.genesis.time * 1000 + slot * rules.blockInterval

    // Each validator gets a view of its environment in which `date` includes its clock error. `make` is needed for
    // `super`, before `this` exists, so the map begins as a local variable.
    const clockErrors = new Map<NodeId, Milliseconds>()
    const make = (env: ManualEnvironment<Message, Durable>, ids: readonly NodeId[]): SimulatedValidator => {
      const date = (): Milliseconds => env.date() + (clockErrors.get(env.self) ?? 0)
      return new SimulatedValidator(overlay(env, { date }), ids, rules)
    }

    super(nodes, make, { ...options, startDate })
    this.clockErrors = clockErrors
    this.rules = rules
    this.slot = slot
    this.firstSlot = slot
  }

  get epoch(): number {
    return Math.floor(this.slot / this.rules.slotsPerEpoch)
  }

  /** Lets this many slots pass, and delivers their messages. */
  pass(slots: number): void {
    const { blockInterval } = this.rules
    for (let i = 0; i < slots; i++) {
      this.slot++
      this.now = (this.slot - this.firstSlot) * blockInterval
      // `fireAll` fires this timer on every node, and delivers the resulting messages. Votes are due in mid-slot.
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
