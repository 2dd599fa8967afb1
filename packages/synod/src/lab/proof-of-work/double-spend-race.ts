import type { DoubleSpend } from '../../chain/index.ts'
import { random, type RandomState } from '../../core/index.ts'
import { racingBlock, RaceTree } from './race-tree.ts'

/** The parameters of the attack that `doubleSpendSucceeds` simulates. */
export interface DoubleSpendAttack {
  /** The attacker's fraction of the total hash power. */
  readonly share: number
  /** The number of blocks that the merchant waits for, including the block with the payment. */
  readonly confirmations: number
  /** With `one-block-in-advance`, the attacker has already mined a block when it pays. */
  readonly attack: DoubleSpend
}

/** The attacker gives up once its chance of success is below one in this number. */
const hopelessOneIn = 1e5

/**
 * Simulates one attempt to spend the same money twice, and returns whether it succeeded. The attacker pays a merchant,
 * and secretly mines a branch without that payment. Once the merchant has delivered the goods and the secret branch is
 * the longer one, the attacker publishes it, which undoes the payment.
 */
export function doubleSpendSucceeds(attempt: DoubleSpendAttack, stream: RandomState): boolean {
  const { share, confirmations, attack } = attempt
  const hopelessLead = hopelessLeadFor(share)

  // The race: count the blocks on the honest branch and on the attacker's hidden one, until the merchant has delivered
  // and the attacker is ahead.
  let honest = 0
  let hidden = attack === 'one-block-in-advance' ? 1 : 0
  while (honest < confirmations || hidden <= honest) {
    // The attacker gives up when it is too far behind. Most attempts end this way.
    if (honest - hidden > hopelessLead) return false
    if (random(stream) < share) hidden++
    else honest++
  }

  // The attacker has won the race. To test the production fork choice, let it decide whether the attack has worked: the
  // merchant's node receives the honest branch first, and then the attacker's.
  const merchant = new RaceTree()
  for (let height = 1; height <= honest; height++) merchant.add(racingBlock('honest', height))
  for (let height = 1; height <= hidden; height++) merchant.add(racingBlock('attacker', height))
  return merchant.head.block.miner === 'attacker'
}

/** Caches the results of `hopelessLeadFor`, by share. */
const leads = new Map<number, number>()

/**
 * Returns the lead of the honest branch at which the attacker gives up. Its chance of ever making up a lead of n blocks
 * is (share / (1 − share))ⁿ.
 */
function hopelessLeadFor(share: number): number {
  const known = leads.get(share)
  if (known !== undefined) return known

  const odds = share / (1 - share)
  let lead = 0
  // An attacker with half of the hash power or more is never hopeless, so the lead is capped.
  for (let chance = 1; chance > 1 / hopelessOneIn && lead < 10_000; chance *= odds) lead++

  leads.set(share, lead)
  return lead
}
