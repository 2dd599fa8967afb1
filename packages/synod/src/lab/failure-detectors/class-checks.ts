import type { Milliseconds, NodeId } from '../../core/index.ts'
import type { Subject } from '../../simulator/index.ts'
import { recentIntervals } from './accrual-window.ts'
import { ClassChecker, type Node, type Simulated } from './class-checker.ts'
import { noEarlySuspicion } from './early-suspicions.ts'

// Adds to a simulation the checks that a failure detector has the properties of its class: it suspects crashed
// processes (_completeness_), and not running ones (_accuracy_). The _core_ is the set of processes that the simulator
// keeps up and connected once the faults have ended.

/**
 * Adds the checks of completeness and accuracy to a subject, which is the simulator's system under test.
 *
 * The simulator calls `play` once for each run. `plan` has the run's settings and faults, and `stage` shows which
 * processes really run. The subject returns an object with the run's callbacks, which this function then extends.
 */
export function withClassChecks(subject: Subject<Simulated, Node>): Subject<Simulated, Node> {
  return {
    ...subject,
    play(plan, stage) {
      const checker = new ClassChecker(plan, stage)
      const run = subject.play(plan, stage)

      // The accrual detector derives its suspicions from the intervals between recent heartbeats, and `recentIntervals`
      // checks its record of those. The perfect detector's subject never runs that detector, and omits the invariant.
      const accrualInvariants = checker.options.kind === 'perfect' ? [] : [recentIntervals(checker.options)]
      const clockOf = (id: NodeId): Milliseconds => stage.world.node(id).clock.now()

      return Object.assign(run, {
        invariants: [
          ...run.invariants,
          noEarlySuspicion(checker.options, clockOf),
          ...accrualInvariants,
          // The function that `watch` returns is called after every event, so this also keeps the checker informed.
          { name: 'strong accuracy', watch: () => (node: Node) => checker.observe(node) },
        ],
        // Once the faults have ended, the simulator calls this until it returns true.
        settled: (core: readonly NodeId[]) => {
          if (!checker.settled(core, run)) return false

          // Next, the simulator heals everything, and continues for `run.calmTime`. The `probe` uses that time to
          // measure how fast a crash is detected. Only now is it known how long that needs, so `calmTime` is set here.
          const calmTime = checker.probe.schedule(core)
          Object.assign(run, { calmTime })
          return true
        },
        // If the run never settles, its report says this about each node.
        waitsFor: (id: NodeId) => {
          if (run.node(id) === undefined) return 'suspects nobody yet'
          return `suspects ${checker.currentSuspicions(id).join(', ') || 'nobody'}`
        },
        // The measurements for the run's report, such as detection times.
        figures: () => checker.quality.figures(checker.name),
      })
    },
  }
}
