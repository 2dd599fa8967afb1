import type { Milliseconds, NodeId } from '../../core/index.ts'
import type { Subject } from '../../simulator/index.ts'
import { recentIntervals } from './accrual-window.ts'
import { ClassChecker, type Node, type Simulated } from './class-checker.ts'
import { noEarlySuspicion } from './early-suspicions.ts'

// Adds to a simulation the checks that a failure detector has the properties of its class: it suspects crashed
// processes (_completeness_), and not running ones (_accuracy_). The _core_ is the set of processes that the simulator
// keeps up and connected once the faults have ended.

/**
 * Adds the checks of completeness and accuracy to a subject, which is the simulator's system under test. They need to
 * know which processes really run, which only `stage`, the simulator's view of a run, can tell. So they are added in
 * `play`, which sets up one run from its `plan` of settings and faults.
 */
export function withClassChecks(subject: Subject<Simulated, Node>): Subject<Simulated, Node> {
  return {
    ...subject,
    play(plan, stage) {
      const checker = new ClassChecker(plan, stage)
      const run = subject.play(plan, stage)

      // `recentIntervals` checks the accrual detector's record of heartbeats, and does nothing for other detectors. The
      // perfect detector has a subject of its own, which never runs the accrual detector, and so omits the invariant.
      const accrualInvariants = checker.options.kind === 'perfect' ? [] : [recentIntervals(checker.options)]
      const clockOf = (id: NodeId): Milliseconds => stage.world.node(id).clock.now()

      return Object.assign(run, {
        invariants: [
          ...run.invariants,
          noEarlySuspicion(checker.options, clockOf),
          ...accrualInvariants,
          // This invariant also keeps the checker informed of every event.
          { name: 'strong accuracy', watch: () => (node: Node) => checker.observe(node) },
        ],
        // Once the faults have ended, the simulator calls this until it returns true.
        settled: (core: readonly NodeId[]) => {
          if (!checker.settled(core, run)) return false

          // Next, the simulator heals everything, and continues for `run.calmTime`. The checker's `probe` measures how
          // fast a crash is detected during that time, and returns how long it needs.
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
