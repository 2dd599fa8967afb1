import { multiPaxosInvariants } from 'synod/internal/protocols/multi-paxos'
import { raftInvariants } from 'synod/internal/protocols/raft'
import { expect, test } from 'vitest'
import { introductions } from '../../../packages/server/src/study/simulate/reports/introductions.ts'
import { protocolNamed } from '../../../packages/server/src/study/simulate/protocols.ts'
import { systems } from '../../campaigns/systems.ts'
import { guarantees } from '../../campaigns/server/guarantees.ts'
import { campaigns, engineCampaigns, readEntries } from './mutant.ts'

// Goal: each check of the campaigns has a mutant, a planted bug that it must catch. A campaign is a series of random
// simulations of one protocol, or of the server. `npm run mutants:campaigns` shows that the bugs are caught.

/** All mutants, as the files in verify/mutants describe them. */
const entries = readEntries()
/** One for each line `campaign: NAME, check: CHECK` of a mutant, which says what must catch it. The check is optional. */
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

/** The names of the checks that a campaign declares. */
function checksOf(campaign: string): readonly string[] {
  if (campaign === 'server') return guarantees

  // Every run declares all checks, so use the cheapest: 1 ms, no faults, and no wait for progress (`patience`).
  const seed = 1
  const protocol = protocolNamed(campaign)
  const plan = protocol.draw(seed, { duration: 1, without: 'all' })
  // The checks of restores are declared only by a plan with a list of them.
  const restores = protocol.draw(seed, { withContests: true }).restores === undefined ? {} : { restores: [] }
  const { checks = new Map<string, boolean>() } = protocol.run({ ...plan, patience: 0, ...restores })
  return [...new Set([...checks.keys(), ...protocol.contestChecks])]
}

function hasMutant(campaign: string, check: string): boolean {
  const hasScriptedMutant = entries.some(({ name }) => name === scriptedOnly[check])
  if (hasScriptedMutant) return true

  const campaignsWithMutant = expectations.filter((line) => line.check === check).map((line) => line.campaign)
  const isEnginesOwn = ownInvariants[campaign]?.some(({ name }) => name === check) === true
  return isEnginesOwn ? campaignsWithMutant.includes(campaign) : campaignsWithMutant.length > 0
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
  // `introductions` has an entry for each protocol that `synod simulate` runs.
  expect(campaigns.toSorted()).toEqual([...introductions.keys(), ...systems].toSorted())
})
