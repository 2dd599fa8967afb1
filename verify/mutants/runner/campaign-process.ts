/**
 * Plants a bug, and runs the seeds of a campaign until one finds it. It reads a `CampaignJob` from standard input, and
 * writes one `SeedResult` per line.
 */
import { readFileSync, writeSync } from 'node:fs'
import { enableCompileCache } from 'node:module'
import type { Guarantee } from '../../campaigns/server/guarantees.ts'
import { isCrash } from './crash-messages.ts'
import { resolveSourceDirectly } from './direct-resolve.ts'
import { mutate } from './mutant.ts'
import type { CampaignJob, SeedResult } from './campaign-search.ts'

type Violation = SeedResult['violation']
type Play = (seed: number) => Promise<Violation>

const overloadCheck: Guarantee = 'an overloaded cluster spends its capacity on writes that succeed'
const patienceCheck: Guarantee = 'a patient client is not refused because of impatient ones'

const job = JSON.parse(readFileSync(0, 'utf8')) as CampaignJob

enableCompileCache('node_modules/.cache/campaigns')
resolveSourceDirectly()
const planted = job.mutations.map((mutation) => ({ module: mutation.module, isLoaded: mutate(mutation) }))
const play = await loadCampaign()

for (let seed = job.firstSeed; seed <= (job.lastSeed ?? Infinity); seed++) {
  const violation = await play(seed)

  // Some modules are loaded only during a run.
  const unused = planted.find(({ isLoaded }) => !isLoaded())
  if (unused !== undefined) throw new Error(`the campaign "${job.campaign}" does not load ${unused.module}`)

  const isFind = violation !== undefined && isWanted(violation)
  const { user, system } = process.cpuUsage()
  const result: SeedResult = { seed, violation, isFind, cpuSeconds: (user + system) / 1e6 }
  writeSync(1, `${JSON.stringify(result)}\n`)
  if (isFind) break
}

function isWanted({ check, message }: NonNullable<Violation>): boolean {
  return job.check === undefined ? !isCrash(message) : check === job.check
}

// The product is imported only here, because a mutation has no effect on a module that is already loaded.

async function loadCampaign(): Promise<Play> {
  if (job.campaign === 'server') return loadServer()
  if (job.campaign === 'replicate') return loadReplicate()
  if (job.campaign === 'joining') return loadJoining()
  if (job.campaign === 'libsql') return loadLibsql()
  if (job.campaign === 'pages') return loadPages()
  return loadProtocol()
}

async function loadReplicate(): Promise<Play> {
  const { planOf, runPlan } = await import('../../campaigns/replicate/index.ts')

  return async (seed) => {
    const { failure } = await runPlan(planOf(seed))
    return failure && { check: failure.check, message: failure.details }
  }
}

async function loadJoining(): Promise<Play> {
  const { joiningPlanOf, runJoiningPlan } = await import('../../campaigns/replicate/index.ts')

  return async (seed) => {
    const { failure } = await runJoiningPlan(joiningPlanOf(seed))
    return failure && { check: failure.check, message: failure.details }
  }
}

async function loadLibsql(): Promise<Play> {
  const { libsqlPlanOf, runLibsqlPlan } = await import('../../campaigns/replicate/index.ts')

  return async (seed) => {
    const { failure } = await runLibsqlPlan(libsqlPlanOf(seed))
    return failure && { check: failure.check, message: failure.details }
  }
}

async function loadPages(): Promise<Play> {
  const { pagesPlanOf, runPagesPlan } = await import('../../campaigns/replicate/index.ts')

  return async (seed) => {
    const { failure } = await runPagesPlan(pagesPlanOf(seed))
    return failure && { check: failure.check, message: failure.details }
  }
}

async function loadProtocol(): Promise<Play> {
  const { protocolNamed } = await import('../../../packages/server/src/study/simulate/protocols.ts')
  const { planOf } = await import('../../../packages/server/src/study/simulate/files/scenario.ts')
  const protocol = protocolNamed(job.campaign)
  const isCheckEnabled = (name: string): boolean => job.check === undefined || name === job.check

  // The bug may end a contest with an exception, and the rest of the plan would then never run.
  const skipsContests = job.check !== undefined && !protocol.contestChecks.includes(job.check)

  return async (seed) => {
    const plan = planOf(protocol, seed, {})
    const { violation } = protocol.run(skipsContests ? { ...plan, contests: undefined } : plan, { isCheckEnabled })
    return violation && { check: violation.invariant, message: violation.message }
  }
}

async function loadServer(): Promise<Play> {
  const { planOf } = await import('../../campaigns/server/plan.ts')
  const { campaignSetup } = await import('../../campaigns/server/scenario.ts')
  const { intercept } = await import('../../../packages/server/src/simulation/node/interception.ts')
  const { runSeed } = await import('../../../packages/server/src/simulation/run.ts')
  intercept()

  return async (seed) => {
    const plan = planOf(seed)
    // Only one plan in nine has an overload, and the budget suffices for about a dozen runs. The other plans cannot
    // fail this check, so a search for it skips them.
    if (job.check === overloadCheck && plan.overload === undefined) return undefined
    // Likewise, this check is hardest to pass beside writers that cancel without a deadline.
    if (job.check === patienceCheck && plan.overload?.hasDeadline !== false) return undefined

    const { failure } = await runSeed(campaignSetup(plan, new Map()), seed)
    if (failure === undefined) return undefined

    const message = failure.error instanceof Error ? failure.error.message : String(failure.error)
    const [headline = ''] = message.split('\n')
    return { check: headline.replace(/^violated: /, ''), message }
  }
}
