import type { NodeId } from '../../core/index.ts'
import type { Pbft } from '../../protocols/pbft/index.ts'
import { declareCheck, type CheckContext, type Plan } from '../../simulator/index.ts'
import { liarsMax } from './attacks.ts'
import { AbusingPbft } from './drills/abuses.ts'
import { isOmitted } from './drills/omissions.ts'
import { JournalMonitor, journalCheckName } from './monitors/journal-monitor.ts'
import { MembershipHistory, MembershipMonitor, membershipCheckName } from './monitors/membership-monitor.ts'
import type { Monitor } from './monitors/monitor.ts'
import { MonitoredPbft } from './monitors/monitored-pbft.ts'
import { RepairMonitor, repairCheckName } from './monitors/repair-monitor.ts'
import { RequestMonitor, requestCheckName } from './monitors/request-monitor.ts'
import { SnapshotMonitor, snapshotCheckName, WrittenSnapshots } from './monitors/snapshot-monitor.ts'
import type { ObservedPbft, ReplicaFactory } from './observed-pbft.ts'
import type { PbftSettings } from './settings.ts'

/**
 * Returns the function that creates the replicas of one run. The honest ones have monitors, and suffer the plan's
 * omissions. The faulty ones commit its abuses.
 */
export function runReplicas(plan: Plan, stage: CheckContext & { now(): number }): ReplicaFactory {
  const { liars, abuses = [], omissions = [] } = plan.settings as PbftSettings
  const monitorsOf = runMonitors(plan, stage)

  return (observer, env, options, onStart) => {
    const attack = liars[observer.id]
    if (attack !== undefined) return new AbusingPbft(env, options, onStart, { attack, abuses })

    const own = omissions.filter(({ node }) => node === observer.id)
    return new MonitoredPbft(env, options, onStart, {
      monitorsOf: (pbft) => monitorsOf(pbft, observer),
      // Like every fault, an omission ends with the plan's duration at the latest.
      isOmitted: (message) => own.length > 0 && stage.now() < plan.duration && isOmitted(own, message, stage.now()),
    })
  }
}

/** Declares the monitors' checks, and returns the function that creates the monitors for each start of a replica. */
function runMonitors(plan: Plan, stage: CheckContext): (pbft: Pbft, observer: ObservedPbft) => readonly Monitor[] {
  const repairCheck = declareCheck(stage, repairCheckName)
  const membershipCheck = declareCheck(stage, membershipCheckName)
  const snapshotCheck = declareCheck(stage, snapshotCheckName)
  const journalCheck = declareCheck(stage, journalCheckName)
  const requestCheck = declareCheck(stage, requestCheckName)

  // With more faulty replicas than the protocol tolerates, they can deceive the honest ones.
  const liars: ReadonlySet<NodeId> = new Set(Object.keys((plan.settings as PbftSettings).liars))
  if (liars.size > liarsMax(plan.nodes)) return () => []

  const history = new MembershipHistory()
  const written = new WrittenSnapshots()
  return (pbft, observer) => [
    new RepairMonitor(pbft, repairCheck),
    new MembershipMonitor(pbft, {
      check: membershipCheck,
      history,
      liars,
      storedConfiguration: () => observer.storedConfiguration,
    }),
    new SnapshotMonitor(pbft, { check: snapshotCheck, written, liars }),
    new JournalMonitor(pbft, journalCheck),
    new RequestMonitor(pbft, requestCheck, liars),
  ]
}
