import { durationText } from '../../chain/index.ts'
import type { Wait } from '../../core/index.ts'
import type { Miner } from './miner.ts'

/** At the intended hash rate, so long a gap between two blocks has a probability of 2 in a billion. */
const intervalsWithoutBlockMax = 20

/** What the miner is waiting for. */
export function waitsOf({ state, env, options, chain }: Miner): Wait[] {
  // A block's time must exceed those of the blocks before it. If they are far ahead, the miner drops its own blocks.
  const ownLead = (state.candidate?.time ?? 0) * 1000 - env.date()
  if (ownLead > options.aheadMax) {
    const message =
      `waits for its clock, which is ${durationText(ownLead)} behind the chain. Check the clock, and that ` +
      `\`genesis.time\` (${options.genesis.time}) is in seconds since 1970`
    return [{ key: 'clock', reportAfter: 0, message }]
  }

  const peerLead = (chain.lastDropped?.time ?? 0) * 1000 - env.date()
  if (peerLead > options.aheadMax) {
    const message = `waits for the time of a block that it has dropped, which is ${durationText(peerLead)} ahead: check the clocks`
    return [{ key: 'early block', reportAfter: 0, message }]
  }

  const reportAfter = intervalsWithoutBlockMax * options.blockInterval
  const message =
    `waits for a block: none has followed height ${chain.ledger.height} in ${durationText(reportAfter)}. Check that ` +
    'miners are running and connected, and that their hash rate suits the target, which begins at `genesis.bits`'
  // The key changes with each block, so only a stall lasts long enough to be reported.
  return [{ key: `block ${chain.head}`, reportAfter, message }]
}
