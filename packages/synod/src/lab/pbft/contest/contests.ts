import { seeded, type LinkDelays } from '../../../core/index.ts'
import { valueText, type ContestContext, type Contests } from '../../../simulator/index.ts'
import { Arena } from './arena.ts'
import { pbftContestChecks, pbftContestGoals } from './checks.ts'
import { Clients } from './clients.ts'
import { bulkRequestBytes, drawConditions } from './conditions.ts'
import { HealedPhase } from './healed-phase.ts'
import { Network } from './network.ts'
import { Scheduler } from './scheduler.ts'
import { delayCauses, drawTimedConditions } from './timed-conditions.ts'
import { TimedContest } from './timed-contest.ts'

/** Together they take about half as long as the rest of an average seed. */
const perPlan = 15

/** PBFT's contests: short runs of the bare engines, against a forger. README.md describes them. */
export const pbftContests: Contests = {
  perPlan,
  checks: Object.values(pbftContestChecks),
  goals: Object.values(pbftContestGoals),
  run: runContest,
}

/** A plan's contests have consecutive seeds. The last few are timed, one for each cause of delay. */
function runContest(context: ContestContext): void {
  const cause = delayCauses[perPlan - 1 - (context.seed % perPlan)]
  if (cause === undefined) return runAgainstForger(context)

  const random = seeded(context.seed)
  const conditions = drawTimedConditions(random, cause)
  context.log?.('contest', `${context.seed} begins, with a ${cause}: ${valueText(conditions)}`)
  return new TimedContest(conditions, random, context).run()
}

function runAgainstForger(context: ContestContext): void {
  const random = seeded(context.seed)
  const conditions = drawConditions(random)
  context.log?.('contest', `${context.seed} begins: ${valueText(conditions)}`)

  const delays: LinkDelays = {
    roundTrip: () => (conditions.isDistant ? 10 : 0),
    backlog: (peer) => (conditions.faulty.includes(peer) ? 50 : 0),
  }
  const arena = new Arena(conditions, random, context, () => delays)
  const network = new Network(arena)
  const clients = new Clients(arena, conditions.hasLargeRequests ? bulkRequestBytes : 'write')

  if (conditions.changesFirst) new HealedPhase(arena, network, clients, new Set()).makeChanges()

  const scheduler = new Scheduler(arena, network, clients)
  scheduler.play()
  if (conditions.mustRecover) new HealedPhase(arena, network, clients, scheduler.skippedSnapshots).recover()
}
