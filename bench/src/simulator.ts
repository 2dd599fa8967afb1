import { cpus, release } from 'node:os'
import { drawPlan, simulate, type Plan } from 'synod/internal/simulator'
import { raftSubject } from 'synod/internal/lab/raft'

// The speed of the simulator on one core, with every invariant checked after every event: `npm run bench -- simulator`.
// It counts the CPU time of the whole process, so that helper threads on other cores are no advantage. Best of
// six rounds: V8 still compiles during the first ones, which does not matter in a campaign of hours, and other
// processes on the machine make some rounds slower.

const rounds = 6
const hour = 3_600_000

/** The plans of each round, and the goal in simulated hours per second. */
interface Load {
  readonly name: string
  readonly target: number
  readonly plans: readonly Plan[]
}

const loads: readonly Load[] = [
  { name: 'three idle members, heartbeats every 100 ms', target: 3, plans: [quiet()] },
  {
    name: 'random faults, seeds 1 to 20, five members, 10 operations per second',
    target: 0.5,
    plans: Array.from({ length: 20 }, (_, i) => drawPlan(raftSubject, i + 1, { nodes: 5, load: 10 })),
  },
]

/** A simulated hour with nothing but heartbeats. */
function quiet(): Plan {
  return {
    ...drawPlan(raftSubject, 1, { nodes: 3, duration: hour, without: 'all' }),
    operations: [],
    settings: {
      raft: { electionTimeoutMin: 1000, heartbeatInterval: 100 },
      member: { electionTimeout: 1000, segmentBytes: 256 * 1024 },
    },
    latency: { kind: 'uniform', min: 0.1, max: 1 },
    syncTime: { kind: 'uniform', min: 0.1, max: 2 },
    skew: {},
  }
}

interface Round {
  readonly hours: number
  readonly events: number
  /** Seconds of CPU time. */
  readonly seconds: number
}

/** Throws if an invariant is violated, because a run that ends early would distort the result. */
function play({ plans }: Load): Round {
  let simulated = 0
  let events = 0
  const began = process.cpuUsage()
  for (const plan of plans) {
    const outcome = simulate(raftSubject, plan)
    const { violation } = outcome
    if (violation !== undefined) throw new Error(`seed ${plan.seed}: ${violation.invariant}: ${violation.message}`)
    simulated += outcome.simulated
    events += outcome.trace.count
  }

  const { user, system } = process.cpuUsage(began)
  return { hours: simulated / hour, events, seconds: (user + system) / 1e6 }
}

function report({ name, target }: Load, { hours, events, seconds }: Round): void {
  const speed = hours / seconds
  console.log(`${name}:`)
  console.log(
    `  ${speed.toFixed(2)} simulated hours per second (target ${target}${speed < target ? ', missed' : ''}): ` +
      `${hours.toFixed(2)} hours, ${events} events in ${seconds.toFixed(2)} s, ` +
      `${((1e6 * seconds) / events).toFixed(2)} µs per event`,
  )
}

export function main(): void {
  console.log(`${cpus()[0]?.model ?? 'unknown processor'}, Linux ${release()}, Node ${process.versions.node}, one core`)
  for (const load of loads) {
    let best = play(load)
    for (let round = 1; round < rounds; round++) {
      const next = play(load)
      if (next.seconds < best.seconds) best = next
    }
    report(load, best)
  }
}
