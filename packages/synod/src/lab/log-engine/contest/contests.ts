import { seeded, type RandomState } from '../../../core/index.ts'
import { chance, pick, valueText, type ContestContext, type Contests } from '../../../simulator/index.ts'
import { nodeNames } from '../../simulation/node-names.ts'
import { Aftermath } from './aftermath.ts'
import { Arena, type Conditions } from './arena.ts'
import { contestChecks, contestGoals } from './check-names.ts'
import type { ContestedEngine, ContestNode } from './contested-engine.ts'
import { Requests } from './requests.ts'
import { Scheduler } from './scheduler.ts'

/** Together they take about as long as the rest of a plan. */
const contestsPerPlan = 300

/** Returns the contests of an engine that tolerates crashes. README.md describes them. */
export function contestsOf<Message, Durable, State, Node extends ContestNode<State>>(
  engine: ContestedEngine<Message, Durable, State, Node>,
): Contests {
  return {
    perPlan: contestsPerPlan,
    checks: [...Object.values(contestChecks), ...engine.invariants.map(({ name }) => name)],
    goals: Object.values(contestGoals),
    run: (context) => runContest(engine, context),
  }
}

function runContest<Message, Durable, State, Node extends ContestNode<State>>(
  engine: ContestedEngine<Message, Durable, State, Node>,
  context: ContestContext,
): void {
  const stream = seeded(context.seed)
  const conditions = drawConditions(stream, engine.drawSettings(stream))
  context.log?.('contest', `${context.seed} begins: ${valueText(conditions)}`)

  const arena = new Arena(engine, conditions, stream, context)
  const requests = new Requests(arena)
  new Scheduler(arena, requests).play()
  new Aftermath(arena, requests).run()
}

function drawConditions(stream: RandomState, settings: unknown): Conditions {
  return {
    voters: nodeNames(pick(stream, [1, 2, 3, 3, 3, 3, 3, 4, 5, 5])),
    settings,
    weather: {
      delay: [0, pick(stream, [0.5, 3])],
      straggling: pick(stream, [0, 0, 0.02, 0.1]),
      duplicating: pick(stream, [0, 0.1, 0.3]),
      bytesPerMillisecond: Infinity,
    },
    rolling: pick(stream, [0, 0.1, 0.5]),
    isDistant: chance(stream, 0.3),
    isSyncAlwaysSlow: chance(stream, 0.3),
    recordsDecided: chance(stream, 0.5),
  }
}
