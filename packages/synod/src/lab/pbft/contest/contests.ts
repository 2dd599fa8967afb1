import { seeded } from '../../../core/index.ts'
import { valueText, type ContestContext, type Contests } from '../../../simulator/index.ts'
import { Aftermath } from './aftermath.ts'
import { Arena } from './arena.ts'
import { pbftContestChecks, pbftContestGoals } from './checks.ts'
import { Clients } from './clients.ts'
import { drawConditions } from './conditions.ts'
import { Network } from './network.ts'
import { Scheduler } from './scheduler.ts'

/** PBFT's contests: short runs of the bare engines, against a forger. README.md describes them. */
export const pbftContests: Contests = {
  // Together they take about half as long as the rest of an average seed.
  perPlan: 12,
  checks: Object.values(pbftContestChecks),
  goals: Object.values(pbftContestGoals),
  run: runContest,
}

function runContest(context: ContestContext): void {
  const random = seeded(context.seed)
  const conditions = drawConditions(random)
  context.log?.('contest', `${context.seed} begins: ${valueText(conditions)}`)

  const arena = new Arena(conditions, random, context)
  const network = new Network(arena)
  const clients = new Clients(arena)

  const scheduler = new Scheduler(arena, network, clients)
  scheduler.play()
  if (conditions.mustRecover) new Aftermath(arena, network, clients, scheduler.skippedSnapshots).run()
}
