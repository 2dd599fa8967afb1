import { multiPaxosInvariants } from 'synod/internal/protocols/multi-paxos'
import { raftInvariants } from 'synod/internal/protocols/raft'
import { expect, test } from 'vitest'
import { introductions } from '../../../packages/server/src/study/simulate/introductions.ts'
import { protocolNamed } from '../../../packages/server/src/study/simulate/protocols.ts'
import { guarantees } from '../../../packages/server/src/simulation/campaign/guarantees.ts'
import { campaigns, engineCampaigns, readEntries } from './mutant.ts'

// Goal: each check of the campaigns has a planted bug that it must catch. `npm run mutants:campaigns` shows that it does.

const entries = readEntries()
const expectations = entries.flatMap((entry) => entry.campaigns)

/** Some of these have the same name, but not the same code. All other checks with one name are shared by the engines. */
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

  // Every run declares all checks, even an empty one.
  const protocol = protocolNamed(campaign)
  const plan = protocol.draw(1, { duration: 1, without: 'all' })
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
