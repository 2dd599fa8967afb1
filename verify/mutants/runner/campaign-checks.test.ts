import { multiPaxosInvariants } from 'synod/internal/protocols/multi-paxos'
import { raftInvariants } from 'synod/internal/protocols/raft'
import { expect, test } from 'vitest'
import { introductions } from '../../../packages/server/src/study/simulate/introductions.ts'
import { protocolNamed } from '../../../packages/server/src/study/simulate/protocols.ts'
import { guarantees } from '../../../packages/server/src/simulation/campaign/guarantees.ts'
import { campaigns, engineCampaigns, readEntries } from './mutant.ts'

// Goal: each check of the campaigns has a mutant, a planted bug that it must catch. A campaign is a series of random
// simulations of one protocol, or of the server. `npm run mutants:campaigns` shows that the bugs are caught.

const entries = readEntries()
/** Each says that a campaign, and optionally a certain check of it, catches a mutant. */
const expectations = entries.flatMap((entry) => entry.campaigns)

/**
 * The checks that an engine implements itself. Each needs a mutant in that engine's campaign, even if another engine has
 * a check of the same name. All other checks are shared code, so a mutant in any campaign will do.
 */
const ownInvariants: Readonly<Record<string, readonly { readonly name: string }[]>> = {
  raft: raftInvariants,
  'multi-paxos': multiPaxosInvariants,
}

/**
 * Random plans give these checks a bug to catch only once in hundreds of seeds, which is beyond a search's time limit.
 * Each is listed with a mutant that it catches in a scripted plan.
 */
const scriptedOnly: Readonly<Record<string, string>> = {
  'a membership change leaves a working quorum': 'simulated-removal-trusts-old-reports',
}

function checksOf(campaign: string): readonly string[] {
  if (campaign === 'server') return guarantees

  // Every run declares all checks, so use the cheapest: 1 ms, no faults, and no wait for progress (`patience`).
  const seed = 1
  const protocol = protocolNamed(campaign)
  const plan = protocol.draw(seed, { duration: 1, without: 'all' })
  const { checks = new Map<string, boolean>() } = protocol.run({ ...plan, patience: 0 })
  return [...checks.keys()]
}

function hasMutant(campaign: string, check: string): boolean {
  if (entries.some(({ name }) => name === scriptedOnly[check])) return true

  const isOwn = ownInvariants[campaign]?.some(({ name }) => name === check) === true
  return expectations.some((expected) => expected.check === check && (!isOwn || expected.campaign === campaign))
}

test.each(engineCampaigns)('each check of %s has a mutant with the line "campaign: NAME, check: CHECK"', (campaign) => {
  const checks = checksOf(campaign)

  expect(checks.length).toBeGreaterThan(10)
  expect(checks.filter((check) => !hasMutant(campaign, check))).toEqual([])
})

test.each(engineCampaigns)('the mutants of %s name only checks that it declares', (campaign) => {
  const checks = checksOf(campaign)
  const named = expectations.filter((expected) => expected.campaign === campaign).flatMap(({ check }) => check ?? [])

  expect(named.filter((check) => !checks.includes(check))).toEqual([])
})

test('a mutant can name the campaign of every protocol', () => {
  expect(campaigns.toSorted()).toEqual([...introductions.keys(), 'server'].toSorted())
})
