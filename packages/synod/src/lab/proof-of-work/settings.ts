import type { NodeId, RandomState } from '../../core/index.ts'
import { defaultProofOfWorkOptions, type ProofOfWorkOptions } from '../../protocols/proof-of-work/index.ts'
import { pick, type Json } from '../../simulator/index.ts'
import type { LiarSettings } from '../chains/chain-description.ts'

// Draws the settings for a simulated proof-of-work run, and turns them into the protocol's options. A block's hash must
// be below a _target_, which the block's `bits` field encodes in compact form.

/** The settings that are chosen at random for each run. `LiarSettings` adds `liars`, the miners that forge blocks. */
export interface ProofOfWorkSettings extends LiarSettings {
  /** Overrides the protocol's default options. */
  readonly proofOfWork: Partial<ProofOfWorkOptions>
  /** The miners' total hash rate, as a multiple of the rate that finds one block per `blockInterval` at first. */
  readonly power: number
}

/** The intended time between two blocks, in milliseconds. */
const blockInterval = 10_000
/** The initial target. At this target, finding a block takes `initialHashesPerBlock` hashes on average. */
export const initialBits = 0x2010_0000
const initialHashesPerBlock = 16
/** Each miner has an account that starts with this balance. */
const initialBalance = 100

/** One miner's hashes per millisecond. */
export function hashRateOf(settings: Json, nodes: readonly NodeId[]): number {
  return (settingsOf(settings).power * initialHashesPerBlock) / (nodes.length * blockInterval)
}

/** Types a run's settings, which are stored as JSON, and fills in defaults for the missing ones. */
function settingsOf(settings: Json): ProofOfWorkSettings {
  return { proofOfWork: {}, power: 1, ...(settings as Partial<ProofOfWorkSettings> | null) }
}

/** The protocol's options for a run: its defaults, adjusted for simulation, and then overridden by the settings. */
export function optionsOf(settings: Json, nodes: readonly NodeId[]): ProofOfWorkOptions {
  const balances = Object.fromEntries(nodes.map((id) => [id, initialBalance]))
  const genesis = { ...defaultProofOfWorkOptions.genesis, bits: initialBits, balances }
  return { ...defaultProofOfWorkOptions, genesis, blockInterval, ...settingsOf(settings).proofOfWork }
}

/** Chooses a run's settings at random. Small values let a short run reach limits that a real chain rarely reaches. */
export function drawSettings(random: RandomState, nodes: readonly NodeId[]): Json {
  const proofOfWork = {
    // The depth at which a block counts as decided.
    confirmations: pick(random, [1, 2, 6]),
    // The number of blocks between difficulty adjustments, and the block from which such a period is timed.
    period: pick(random, [4, 4, 7, 16, 2016]),
    timedFrom: pick(random, ['last-of-previous', 'last-of-previous', 'first']),
    // How many milliseconds a block's timestamp may be in the future.
    aheadMax: pick(random, [15_000, 40_000, 7_200_000]),
    // The number of blocks before a mining reward can be spent.
    maturity: pick(random, [0, 1, 3, 100]),
    // Limits on the payments in a block, the blocks kept without their parent, and the pending payments.
    paymentsMax: pick(random, [1, 5, 1000]),
    orphansMax: pick(random, [1, 100]),
    poolMax: pick(random, [3, 10_000]),
  }

  // A power of 8 makes the first difficulty adjustment as large as the rules allow. But if the period is so long that
  // the run has no adjustment, a high power would keep producing blocks quickly, and the run would take too long.
  const adjustsDifficulty = proofOfWork.period < 100
  const power = pick(random, adjustsDifficulty ? [1, 2, 4, 8] : [1, 2])

  // With three or more miners, the first one forges blocks in half of the runs.
  const forgerCount = nodes.length < 3 ? 0 : pick(random, [0, 1])
  const liars = nodes.slice(0, forgerCount)
  return { proofOfWork, power, liars }
}
